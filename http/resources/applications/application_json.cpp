#include "http/resources/applications/application_json.hpp"

#include "actors/workflows/rollouts/rollout.hpp"
#include "http/routing/api.hpp"
#include "schemas/applications.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::http {

namespace {

using revision_list = std::vector<application_revision>;

/// Adds to `names` the keys whose values differ between the maps `a` and `b`. The values are not
/// included, because they may be secret.
template <class Map>
void add_changed(std::set<std::string>& names, const std::string& prefix, const Map& a,
                 const Map& b) {
  for (const auto& [one, other] : {std::pair{&a, &b}, std::pair{&b, &a}})
    for (const auto& [name, value] : *one)
      if (!other->contains(name) || other->at(name) != value) names.insert(prefix + name);
}

std::vector<std::string> changes_between(const application_revision& before,
                                         const application_revision& after) {
  std::set<std::string> names;
  if (before.image != after.image) names.insert("image");
  if (value_in(before.profile_config, restarted_key) !=
      value_in(after.profile_config, restarted_key))
    names.insert("restart");
  add_changed(names, "", before.config, after.config);
  add_changed(names, "device ", before.devices, after.devices);
  return {names.begin(), names.end()};
}

void write_revisions(json_writer& w, const revision_list& all) {
  w.key("revisions").begin_array();
  for (std::size_t n = 0; n < all.size(); ++n) {
    const auto& r = all[n];
    const auto* outcome = r.has_served          ? "served"
                          : !r.failure.empty()  ? "failed"
                          : n + 1 == all.size() ? "rolling-out"
                                                : "superseded";
    w.begin_object()
        .field("number", r.number())
        .field("created_at", render::time(r.head.created_ms));
    w.field("image", r.image)
        .field("image_name", value_in(r.profile_config, application_image_key));
    w.field("config", r.config).field("devices", r.devices);
    w.field("changes", n == 0 ? std::vector<std::string>{} : changes_between(all[n - 1], r));
    w.field("outcome", outcome).field("failure", r.failure).end_object();
  }
  w.end_array();
}

void write_replicas(json_writer& w, const state_view& s, const std::vector<instance>& replicas,
                    const revision_list& revisions) {
  w.key("instances").begin_array();
  for (const auto& i : replicas) {
    std::uint64_t number = 0;
    for (const auto& revision : revisions)
      if (workflows::has_version(i, revision)) number = revision.number();
    const auto why = workflows::why_not_serving(s, i);
    w.begin_object().field("name", i.name).field("revision", number);
    w.field("location", s.row<member>({}, {i.owner.value}).value_or(member{}).name);
    w.field("serving", why.empty()).field("reason", why).end_object();
  }
  w.end_array();
}

/// Returns the volume paths declared by the image on which no disk device is mounted. Their data is
/// lost when the replica is replaced.
std::vector<std::string> unmounted_volumes(const state_view& s, const instance& replica) {
  auto paths = split_command(value_in(replica.config, "image.oci.volumes"))
                   .value_or(std::vector<std::string>{});
  const auto devices = expand(s, replica).devices;
  for (const auto& [name, device] : devices)
    if (const auto at = value_in(device, "path"); !value_in(device, "source").empty())
      std::erase_if(paths, [&](const std::string& path) {
        return (path + "/").starts_with(at.ends_with('/') ? at : at + "/");
      });
  return paths;
}

/// Returns the state of an application's rollout, and a message that explains the state.
std::pair<const char*, std::string> rollout_state(const state_view& s, const profile& p,
                                                  const workflows::application_settings& settings,
                                                  const revision_list& revisions,
                                                  const std::vector<instance>& replicas) {
  if (settings.replicas == 0 && replicas.empty()) return {"complete", ""};
  const auto described = workflows::described_revision(s, p);
  if (!described && settings.replicas != 0) return {"failed", described.error().detail};
  const bool is_stored =
      described && !revisions.empty() && revisions.back().version == described->version;
  const bool stores_revisions = supports(s, feature::application_revisions);
  if (settings.is_paused && !is_stored && !revisions.empty())
    return {"paused", "Changes wait until application.paused is unset"};
  if (described && !is_stored && stores_revisions) return {"rolling-out", ""};
  if (is_stored && !revisions.back().failure.empty())
    return {"failed", workflows::failure_text(p, revisions.back())};
  if (auto problem = workflows::open_warning(s, warning_type::application_degraded, key_of(p));
      !problem.empty())
    return {"degraded", std::move(problem)};
  std::size_t present = 0;
  std::size_t done = 0;
  for (const auto& i : replicas) {
    if (s.row<member_standing>({}, {i.owner.value}).value_or(member_standing{}).is_offline)
      continue;
    ++present;
    done += described && workflows::has_version(i, *described) && is_serving(s, i) ? 1 : 0;
  }
  if (done == settings.replicas && present == done &&
      (done == 0 || !is_stored || revisions.back().has_served))
    return {"complete", ""};
  return {settings.is_paused ? "paused" : "rolling-out", ""};
}

}  // namespace

std::string application_json(const state_view& s, const profile& p) {
  const auto settings = workflows::settings_of(p).value_or(workflows::application_settings{});
  const auto revisions = revisions_of(s, p);
  const auto replicas = replicas_of(s, p);
  const auto [state, message] = rollout_state(s, p, settings, revisions, replicas);
  const auto latest = revisions.empty() ? workflows::described_revision(s, p) : revisions.back();
  const auto next = latest ? workflows::replica_from(s, p, *latest) : latest.error();
  const auto uses =
      next ? workflows::exclusive_resources_of(s, p, *next) : workflows::exclusive_resources{};
  const auto* good = last_good_revision(revisions, "");
  json_writer w;
  w.begin_object().field("name", p.name).field("project", project_name(s, p.head.project));
  w.field("state", state).field("message", message);
  w.field("replicas", std::uint64_t{settings.replicas});
  w.field("serving", std::int64_t{std::ranges::count_if(
                         replicas, [&](const instance& i) { return is_serving(s, i); })});
  w.field("revision", revisions.empty() ? 0 : revisions.back().number());
  w.field("last_good_revision", good ? good->number() : 0);
  w.field("strategy",
          workflows::policy_for(settings, uses).stops_first ? "stop-first" : "start-first");
  w.field("exclusive_resource", uses.text());
  w.field("unmounted_volumes", next ? unmounted_volumes(s, *next) : std::vector<std::string>{});
  write_replicas(w, s, replicas, revisions);
  write_revisions(w, revisions);
  return w.end_object().take();
}

}  // namespace muster::http
