#include "http/resources/instances/backup_config.hpp"

#include "http/resources/instances/dependent_volumes.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/snapshots_json.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <array>

namespace muster::http {

namespace {

/// Returns whether Incus must not see the key. Keys of newer Incus releases stay visible, so that
/// an older release refuses the backup instead of ignoring, for example, a security setting.
bool is_hidden_from_incus(std::string_view key) {
  constexpr std::array own_prefixes{
      "application.",     "backups.",      "cluster.drill.", "cluster.healing", "cluster.rebalance",
      "cluster.replicas", "hardware.",     "oci.address",    "oci.files.",      "oci.gateway",
      "oci.healthcheck",  "oci.readiness", "rootfs."};
  constexpr std::array<std::string_view, 7> shared_volatile_keys{
      "volatile.apply_template", "volatile.base_image",       "volatile.cloud-init.instance-id",
      "volatile.container.oci",  "volatile.last_state.power", "volatile.uuid",
      "volatile.uuid.generation"};
  if (key.starts_with("volatile."))
    return !key.ends_with(".hwaddr") && std::ranges::count(shared_volatile_keys, key) == 0;
  return std::ranges::any_of(own_prefixes, [&](const char* own) { return key.starts_with(own); });
}

string_map keys_in(const json_object& shown, const char* field, bool hidden) {
  auto keys = shown.map(field).value_or(string_map{});
  std::erase_if(keys, [&](const auto& item) { return is_hidden_from_incus(item.first) != hidden; });
  return keys;
}

/// Writes an instance or a snapshot, given as the API shows it, with its keys divided.
status write_backup_record(json_writer& w, const std::string& json) {
  const auto shown = json_object::parse(json, json.size());
  MUSTER_TRY(shown);
  w.begin_object();
  for (const auto& name : shown->names())
    if (name == "config" || name == "expanded_config")
      w.field(name, keys_in(*shown, name.c_str(), false));
    else if (name == "devices" || name == "expanded_devices")
      w.key(name).raw(shown->object(name).json());
    else if (name == "profiles")
      w.field(name, shown->list(name).value_or(std::vector<std::string>{}));
    else if (name == "ephemeral" || name == "stateful")
      w.field(name, shown->flag(name));
    else if (name == "status_code" || name == "size")
      w.field(name, shown->number(name));
    else
      w.field(name, shown->text(name));
  auto own = keys_in(*shown, "config", true);
  std::erase_if(own, [](const auto& item) {  // an import reads no other volatile keys
    return item.first.starts_with("volatile.") && !item.first.starts_with(volume_notes);
  });
  w.field("muster_config", own).end_object();
  return shown->good();
}

/// Writes the root disk of the instance `of`, or of a snapshot's copy of it, as a storage volume.
void write_root_volume(json_writer& w, const std::string& name, const instance& of,
                       std::uint64_t created_ms) {
  string_map config;
  for (const auto& [key, value] : of.config)
    if (key.starts_with(std::string(volume_notes) + "user."))
      config[key.substr(volume_notes.size())] = value;
  w.begin_object().field("name", name).field("type", of.type).field("config", config);
  w.field("description", value_in(of.config, volume_description_key));
  w.field("content_type", is_machine(of) ? "block" : "filesystem");
  w.field("created_at", render::time(created_ms)).end_object();
}

void write_backup_profiles(json_writer& w, const state_view& s, const instance& i) {
  w.key("profiles").begin_array();
  const auto home = home_of(s, i.head.project, "profiles");
  for (const auto& name : i.profiles)
    if (const auto p = s.by_name<profile>(home, name))
      w.begin_object()
          .field("name", p->name)
          .field("description", p->description)
          .field("config", p->config)
          .field("devices", p->devices)
          .end_object();
  w.end_array();
}

}  // namespace

result<std::string> backup_config_of(const state_view& s, const instance& i, bool with_snapshots) {
  const auto snapshots =
      with_snapshots ? s.all<instance_snapshot>(within(i)) : std::vector<instance_snapshot>{};
  json_writer w;
  w.begin_object().key("container");
  const auto written = [&]() -> status {
    MUSTER_TRY(write_backup_record(w, instance_json::whole(s, i, true, std::nullopt)));
    w.key("snapshots").begin_array();
    for (const auto& one : snapshots)
      MUSTER_TRY(write_backup_record(w, snapshots_json::snapshot(s, one)));
    return ok();
  }();
  if (!written)
    return fail(errc::corrupt,
                "Failed to describe instance \"" + i.name + "\": " + written.error().detail);
  w.end_array().key("volume");
  write_root_volume(w, i.name, i, i.head.created_ms);
  w.key("volume_snapshots").begin_array();
  for (const auto& one : snapshots) write_root_volume(w, one.name, one.was, one.head.created_ms);
  w.end_array();
  describe_dependent_volumes(w, s, i, with_snapshots);
  write_backup_profiles(w, s, i);
  return w.end_object().take();
}

}  // namespace muster::http
