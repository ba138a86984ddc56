#include "actors/workflows/revisions/revisions.hpp"

#include "actors/workflows/due_templates.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/listed_images.hpp"
#include "schemas/projects.hpp"
#include "storage/disk/sha256.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

constexpr std::size_t version_digits = 12;

result<image> image_of_application(const state_view& s, const profile& p) {
  const auto where = home_of(s, p.head.project, "images");
  const auto name = value_in(p.config, application_image_key);
  const auto alias = s.by_name<image_alias>(where, name);
  if (auto found = alias ? s.row<image>(where, alias->target) : find_listed_image(s, where, name))
    return *std::move(found);
  auto matching = name.size() >= version_digits ? listed_images(s, where) : std::vector<image>{};
  std::erase_if(matching, [&](const image& i) { return !i.fingerprint.starts_with(name); });
  if (matching.size() == 1) return matching.front();
  return fail(errc::not_found, "application.image: there is no image " + in_quotes(name) +
                                   ": incus image copy REMOTE:NAME local: --alias ALIAS");
}

instance with_profiles_of(const profile& p) {
  instance i;
  i.head.project = p.head.project;
  i.profiles.emplace_back(default_project);
  if (p.name != default_project) i.profiles.push_back(p.name);
  return i;
}

/// Returns the version hash that an earlier release would give to a replica of this revision. Such
/// releases do not store revisions.
std::string version_without_revision(const application_revision& revision) {
  auto text = revision.image;
  for (const auto& [key, value] : revision.config)
    for (const char* start :
         {"environment.", "oci.", "linux.", "raw.", "limits.kernel.", "cloud-init.",
          "security.nesting", "security.privileged", "security.idmap."})
      if (key.starts_with(start)) text.append("\n").append(key).append("=").append(value);
  return sha256_hex(text).substr(0, version_digits);
}

application_revision revision_with_image(const state_view& s, const profile& p,
                                         const std::string& fingerprint) {
  application_revision revision;
  revision.head.project = {p.head.id.value};
  revision.home = p.head.project;
  revision.image = fingerprint;
  auto all = expand(s, with_profiles_of(p), &p);
  revision.config = std::move(all.config);
  revision.devices = std::move(all.devices);
  revision.profile_config = p.config;
  revision.profile_devices = p.devices;
  std::erase_if(revision.config, [](const auto& item) { return is_outside_revision(item.first); });
  std::erase_if(revision.profile_config, [](const auto& item) {
    return is_outside_revision(item.first) && item.first != application_image_key &&
           item.first != restarted_key;
  });
  json_writer content;
  content.begin_array().value(fingerprint).value(revision.config).value(revision.devices);
  content.value(value_in(p.config, restarted_key)).end_array();
  revision.version = sha256_hex(content.text()).substr(0, version_digits);
  return revision;
}

/// Makes the map `now` look like `then` through overrides: adds to `own` each entry of `then` that
/// is missing or different in `now`, and returns an empty string. If `now` has a key that `then`
/// lacks, returns that key instead, because an override cannot remove a key.
template <class Map>
std::string override_differences(const Map& then, const Map& now, Map& own) {
  for (const auto& [name, value] : now)
    if (!then.contains(name)) return name;
  for (const auto& [name, value] : then)
    if (!now.contains(name) || now.at(name) != value) own[name] = value;
  return {};
}

result<application_revision> revision_to_return_to(const state_view& s, const profile& p,
                                                   std::uint64_t number) {
  const auto all = revisions_of(s, p);
  const auto described = described_revision(s, p);
  const auto* found = last_good_revision(all, described ? described->version : "");
  if (number != 0) {
    const auto at = std::ranges::find(all, number, &application_revision::number);
    found = at == all.end() ? nullptr : &*at;
  }
  if (found) return *found;
  return fail(errc::not_found, "Application " + in_quotes(p.name) +
                                   (number == 0 ? " has no earlier revision that has served"
                                                : " has no revision " + std::to_string(number)) +
                                   ". See \"muster app history " + p.name + "\"");
}

}  // namespace

std::optional<application_settings> settings_of(const profile& p) {
  const auto count = units::number(value_in(p.config, replica_count_key));
  if (!count) return std::nullopt;
  const auto seconds = [&](const char* key) -> std::optional<std::chrono::seconds> {
    const auto n = units::number(value_in(p.config, key));
    return n ? std::optional(std::chrono::seconds(*n)) : std::nullopt;
  };
  application_settings settings{*count};
  const auto strategy = value_in(p.config, "application.strategy");
  if (strategy == "start-first") settings.strategy = rollout_strategy::start_first;
  if (strategy == "stop-first") settings.strategy = rollout_strategy::stop_first;
  settings.is_paused = units::is_true(value_in(p.config, "application.paused"));
  settings.rolls_back = units::flag(value_in(p.config, "application.rollback")).value_or(true);
  settings.drain = seconds("application.drain").value_or(settings.drain);
  settings.timeout = seconds("application.timeout").value_or(settings.timeout);
  settings.min_healthy = seconds("application.min_healthy");
  return settings;
}

std::optional<profile> application_managing(const state_view& s, const instance& i) {
  const auto id = units::number(value_in(i.config, replica_of_key));
  auto p = id ? s.row<profile>(i.head.project, {*id}) : std::nullopt;
  return p && settings_of(*p) && std::ranges::count(i.profiles, p->name) != 0 ? p : std::nullopt;
}

result<application_revision> described_revision(const state_view& s, const profile& p) {
  const auto of = image_of_application(s, p);
  MUSTER_TRY(of);
  return revision_with_image(s, p, of->fingerprint);
}

bool has_version(const instance& replica, const application_revision& revision) {
  return value_in(replica.config, replica_version_key) ==
         (replica.config.contains(replica_revision_key) ? revision.version
                                                        : version_without_revision(revision));
}

void pin_to(instance& replica, const application_revision& revision) {
  replica.config.insert(revision.config.begin(), revision.config.end());
  replica.devices.insert(revision.devices.begin(), revision.devices.end());
  replica.config[replica_revision_key] = std::to_string(revision.number());
  replica.config[replica_version_key] = revision.version;
}

result<instance> replica_from(const state_view& s, const profile& p,
                              const application_revision& revision) {
  const auto of = s.by_name<image>(home_of(s, p.head.project, "images"), revision.image);
  if (!of)
    return fail(errc::not_found, "The image " + revision.image.substr(0, version_digits) +
                                     " of revision " + std::to_string(revision.number()) +
                                     " was deleted");
  auto i = with_profiles_of(p);
  i.type = of->type;
  i.architecture = of->architecture;
  i.image_fingerprint = of->fingerprint;
  for (const auto& [key, value] : of->properties) i.config["image." + key] = value;
  record_due_templates(s, i, "create");
  i.config[health_key] = "new";  // the value stays "new" until the replica has run
  i.config[replica_of_key] = std::to_string(p.head.id.value);
  if (supports(s, feature::application_revisions)) {
    pin_to(i, revision);
    i.config[unready_key] = "it has not started";
  } else {  // members of an earlier release know no revisions
    copy_image_layer(s, i);
    for (const auto& [key, value] : revision.config)
      if (key.starts_with("environment.") || key.starts_with("oci.")) i.config[key] = value;
    if (is_application(i.config)) i.config.try_emplace("oci.healthcheck", "none");
    i.config[replica_version_key] = version_without_revision(revision);
  }
  if (!expand(s, i).config.contains("user.placement.group"))
    i.config["user.placement.group"] = p.name + "-" + i.config[replica_version_key];
  return i;
}

result<profile> rolled_back_profile(const state_view& s, const profile& p, std::uint64_t number) {
  const auto revision = revision_to_return_to(s, p, number);
  MUSTER_TRY(revision);
  const auto refusal = "Cannot return application " + in_quotes(p.name) + " to revision " +
                       std::to_string(revision->number()) + ": ";
  if (!s.find(table::image, home_of(s, p.head.project, "images"), revision->image))
    return fail(errc::bad_request, refusal + "its image " +
                                       revision->image.substr(0, version_digits) +
                                       " was deleted. Copy that image again");
  auto next = p;
  std::erase_if(next.config, [](const auto& item) {
    return !is_outside_revision(item.first) || item.first == restarted_key;
  });
  for (const auto& [key, value] : revision->profile_config) next.config[key] = value;
  next.devices = revision->profile_devices;
  if (const auto named = image_of_application(s, next);
      !named || named->fingerprint != revision->image)
    next.config[application_image_key] = revision->image;
  const auto now = revision_with_image(s, next, revision->image);
  auto added = override_differences(revision->config, now.config, next.config);
  if (added.empty()) added = override_differences(revision->devices, now.devices, next.devices);
  if (added.empty()) return next;
  return fail(errc::bad_request, refusal + "the profile \"default\" has gained " +
                                     in_quotes(added) + " since that revision. Remove that first");
}

}  // namespace muster::workflows
