#include "actors/workflows/applications/exclusive_resources.hpp"

#include "actors/state/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

bool is_writable_disk(const string_map& device) {
  return value_in(device, "type") == "disk" && !value_in(device, "source").empty() &&
         !units::is_true(value_in(device, "readonly"));
}

bool takes_host_port(const string_map& device) {
  const auto bind = value_in(device, "bind");
  return (value_in(device, "type") == "proxy" && (bind.empty() || bind == "host")) ||
         value_in(device, "nictype") == "physical" || !value_in(device, "host_name").empty();
}

bool has_fixed_address(const string_map& device) {
  return value_in(device, "type") == "nic" &&
         std::ranges::any_of(std::array{"ipv4.address", "ipv6.address", "hwaddr"},
                             [&](const char* key) {
                               const auto value = value_in(device, key);
                               return !value.empty() && value != "none";
                             });
}

/// Returns the ids of the volumes that the instance would write to on this member, or nothing if
/// the member lacks a volume that the instance needs.
std::optional<std::vector<std::uint64_t>> written_volumes(const state_view& s, const instance& i,
                                                          member_id on) {
  std::vector<std::uint64_t> ids;
  const auto home = home_of(s, i.head.project, "storage.volumes");
  const auto devices = expand(s, i).devices;
  for (const auto& [name, device] : devices) {
    const auto pool = value_in(device, "pool");
    const auto source = value_in(device, "source");
    if (pool.empty() || source.empty()) continue;
    const auto found = state::find_volume(s, home, pool, on, source);
    if (!found && units::flag(value_in(device, "required")).value_or(true)) return std::nullopt;
    if (found && is_writable_disk(device)) ids.push_back(found->head.id.value);
  }
  return ids;
}

template <class T>
void add_once(std::vector<T>& all, const T& one) {
  if (std::ranges::count(all, one) == 0) all.push_back(one);
}

bool is_taken_by(const state_view& s, const profile& application, const exclusive_resources& needs,
                 const instance& other) {
  const auto uses = exclusive_resources_of(s, application, other);
  const bool may_run = intent_of(other) != power::stopped || other.config.contains(was_running_key);
  return (needs.holds_data() && uses.holds_data()) ||
         (!needs.port.empty() && !uses.port.empty() && (may_run || other.last_used_ms == 0));
}

}  // namespace

std::string exclusive_resources::text() const {
  if (!volume.empty()) return "the writable volume of device " + in_quotes(volume);
  if (!directory.empty()) return "the writable host path of device " + in_quotes(directory);
  if (!address.empty()) return "the fixed address of " + in_quotes(address);
  return port.empty() ? "" : "the host port or interface of device " + in_quotes(port);
}

exclusive_resources exclusive_resources_of(const state_view& s, const profile& application,
                                           const instance& replica) {
  const bool shares_disks = value_in(application.config, "application.strategy") == "start-first";
  const auto of_all = application.name == default_project
                          ? std::nullopt
                          : s.by_name<profile>(application.head.project, default_project);
  const auto all = expand(s, replica);
  exclusive_resources found;
  for (const auto& [name, device] : all.devices) {
    const bool is_shared = shares_disks || (of_all && of_all->devices.contains(name) &&
                                            of_all->devices.at(name) == device);
    if (is_writable_disk(device) && !is_shared) {
      if (!value_in(device, "pool").empty())
        found.volume = name;
      else if (value_in(device, "source").starts_with('/'))
        found.directory = name;
    }
    if (takes_host_port(device)) found.port = name;
    if (has_fixed_address(device)) found.address = name;
  }
  if (all.config.contains("oci.address")) found.address = "oci.address";
  return found;
}

renewal_policy policy_for(const application_settings& settings, const exclusive_resources& uses) {
  const bool stops_first = settings.strategy == rollout_strategy::stop_first || uses.is_tied() ||
                           (settings.strategy == rollout_strategy::automatic && !uses.port.empty());
  return {.stops_first = stops_first, .is_tied = uses.is_tied(), .rolls_back = settings.rolls_back};
}

void note_data_of(const state_view& s, const profile& application,
                  const std::vector<instance>& replicas, application_revision& latest) {
  const auto home = home_of(s, application.head.project, "storage.volumes");
  std::erase_if(latest.data_volumes, [&](auto id) { return !s.get({table::volume, home, {id}}); });
  std::erase_if(latest.data_members,
                [&](auto m) { return !s.get({table::member, {}, {m.value}}); });
  for (const auto& replica : replicas) {
    const auto uses = exclusive_resources_of(s, application, replica);
    if (!uses.directory.empty()) add_once(latest.data_members, replica.owner);
    if (uses.volume.empty()) continue;
    for (const auto id :
         written_volumes(s, replica, replica.owner).value_or(std::vector<std::uint64_t>{}))
      add_once(latest.data_volumes, id);
  }
}

result<std::vector<member_id>> unsuitable_members(const state_view& s, const profile& application,
                                                  const application_revision& latest,
                                                  const std::vector<instance>& others,
                                                  const instance& next) {
  const auto needs = exclusive_resources_of(s, application, next);
  if (needs.text().empty()) return std::vector<member_id>{};
  if (!needs.address.empty() && std::ranges::any_of(others, [&](const instance& other) {
        return !exclusive_resources_of(s, application, other).address.empty();
      }))
    return fail(errc::unavailable, "Only one replica can have " + needs.text() +
                                       ": set application.replicas=1, or remove the address");
  std::vector<member_id> vacant;
  std::vector<member_id> with_data;
  std::vector<member_id> unsuitable;
  for (const auto& m : s.all<member>()) {
    unsuitable.push_back(m.id());
    const auto volumes = written_volumes(s, next, m.id());
    if (!volumes || std::ranges::any_of(others, [&](const instance& other) {
          return other.owner == m.id() && is_taken_by(s, application, needs, other);
        }))
      continue;
    vacant.push_back(m.id());
    if ((!needs.directory.empty() && std::ranges::count(latest.data_members, m.id()) != 0) ||
        (!needs.volume.empty() &&
         std::ranges::find_first_of(*volumes, latest.data_volumes) != volumes->end()))
      with_data.push_back(m.id());
  }
  if (vacant.empty())
    return fail(errc::unavailable,
                "No member can take another replica, as each needs " + needs.text() +
                    " for itself. Lower application.replicas" +
                    (needs.volume.empty() ? "" : ", or create the volume on another member") +
                    (needs.holds_data()
                         ? ", or set application.strategy=start-first if replicas may share it"
                         : ""));
  const auto& allowed = with_data.empty() ? vacant : with_data;
  std::erase_if(unsuitable, [&](member_id m) { return std::ranges::count(allowed, m) != 0; });
  return unsuitable;
}

}  // namespace muster::workflows
