#include "schemas/application_replicas.hpp"

#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace muster {

namespace {

void add_as_backend(const state_view& s, load_balancer& b, const balancer_backend& named,
                    const instance& replica) {
  for (const auto& lease : s.referring<network_lease>(by_id(table::instance, replica.head.id)))
    if (lease.head.project == b.head.project)
      b.backends.push_back({named.name, named.description, lease.name, named.target_port});
}

}  // namespace

bool is_outside_revision(std::string_view key) {
  constexpr std::array prefixes{"application.",         "boot.",      "cluster.",
                                "security.protection.", "snapshots.", "user."};
  return std::ranges::any_of(prefixes, [&](const char* prefix) { return key.starts_with(prefix); });
}

void release_replica(string_map& config) {
  std::erase_if(config,
                [](const auto& item) { return item.first.starts_with("volatile.application."); });
}

std::vector<application_revision> revisions_of(const state_view& s, const profile& application) {
  return s.all<application_revision>(project_id{application.head.id.value});
}

const application_revision* last_good_revision(const std::vector<application_revision>& all,
                                               const std::string& other_than) {
  const auto found = std::find_if(all.rbegin(), all.rend(), [&](const application_revision& r) {
    return r.has_served && r.version != other_than;
  });
  return found == all.rend() ? nullptr : &*found;
}

std::vector<const application_revision*> needed_revisions(
    const std::vector<application_revision>& all) {
  if (all.empty()) return {};
  std::vector needed{&all.back()};
  if (const auto* good = last_good_revision(all, all.back().version)) needed.push_back(good);
  return needed;
}

bool is_needed_by_application(const state_view& s, const image& i, std::uint64_t replicas_min) {
  const auto needs = [&](const profile& p) {
    const auto count = units::number(value_in(p.config, replica_count_key));
    if (!count || *count < replicas_min || home_of(s, p.head.project, "images") != i.head.project)
      return false;
    const auto revisions = revisions_of(s, p);
    return std::ranges::any_of(needed_revisions(revisions),
                               [&](const auto* r) { return r->image == i.fingerprint; }) ||
           std::ranges::any_of(replicas_of(s, p), [&](const instance& replica) {
             return replica.image_fingerprint == i.fingerprint;
           });
  };
  bool is_needed = false;
  s.each(table::profile, std::nullopt, [&](const object& row) {
    is_needed = needs(std::get<profile>(row));
    return !is_needed;
  });
  return is_needed;
}

std::vector<instance> replicas_of(const state_view& s, const profile& application) {
  auto all = s.referring<instance>({table::profile, application.name}, application.head.project);
  std::erase_if(all, [id = std::to_string(application.head.id.value)](const instance& i) {
    return value_in(i.config, replica_of_key) != id;
  });
  return all;
}

bool is_serving(const state_view& s, const instance& i) {
  if (i.wanted != power::running || i.status != instance_status::running ||
      i.config.contains(replica_leaves_key) || i.config.contains(unready_key) ||
      s.row<member_standing>({}, {i.owner.value}).value_or(member_standing{}).is_offline)
    return false;
  return !is_application(i.config) || !health_check_of(expand(s, i).config) ||
         value_in(i.config, health_key) == "healthy";
}

std::optional<profile> application_of(const state_view& s, const load_balancer& balancer,
                                      const balancer_backend& backend) {
  if (!names_application(backend)) return std::nullopt;
  auto name = std::string_view(backend.target_address).substr(1);
  auto in = balancer.home;
  if (const auto slash = name.find('/'); slash != std::string_view::npos) {
    const auto id = s.find(table::project, {}, name.substr(0, slash));
    if (!id) return std::nullopt;
    in = {id->value};
    name.remove_prefix(slash + 1);
  } else if (!in) {
    in = {s.find(table::project, {}, default_project).value_or(object_id{}).value};
  }
  return s.by_name<profile>(in, name);
}

load_balancer with_replicas(const state_view& s, load_balancer b) {
  for (auto& one : std::exchange(b.backends, {})) {
    if (!names_application(one)) {
      b.backends.push_back(std::move(one));
    } else if (const auto application = application_of(s, b, one)) {
      for (const auto& i : replicas_of(s, *application))
        if (is_serving(s, i)) add_as_backend(s, b, one, i);
    }
  }
  return b;
}

load_balancer with_only(const state_view& s, load_balancer b, const instance& replica) {
  for (const auto& one : std::exchange(b.backends, {}))
    if (const auto application = application_of(s, b, one);
        application &&
        std::to_string(application->head.id.value) == value_in(replica.config, replica_of_key))
      add_as_backend(s, b, one, replica);
  return b;
}

}  // namespace muster
