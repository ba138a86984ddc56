#include "http/config/volume_keys.hpp"

#include "actors/host/volume_drivers/driver_table.hpp"
#include "actors/pools/pool_driver.hpp"
#include "http/extensions/extensions.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "storage/driver_pools/driver_keys.hpp"
#include "storage/instances/schedule.hpp"

namespace muster::http {

namespace {

/// Validates a volume's snapshot schedule. A schedule that fires on start is refused, because
/// volumes do not start.
bool is_volume_schedule(std::string_view v) {
  return instances::is_schedule(v) && !instances::names_start(v);
}

key_table with_driver_keys(key_table all) {
  for (const auto& driver : keeper::pool_drivers())
    for (const auto& key : driver.volume_keys)
      if (!find_key(all.keys, key.name)) all.keys.push_back(key);
  return all;
}

const storage::volume_driver* volume_driver_named(std::string_view name) {
  for (const auto* one : host::volume_drivers())
    if (one->facts().name == name) return one;
  return nullptr;
}

}  // namespace

bool is_driver_key(std::string_view key) {
  return std::ranges::any_of(keeper::pool_drivers(), [&](const keeper::pool_driver& d) {
    return find_key(d.volume_keys, key) != nullptr || key.starts_with(std::string(d.name) + ".");
  });
}

const key_table& volume_keys() {
  using namespace key_columns;
  static const auto all = with_driver_keys(
      {"storage-volume",
       "common",
       {{interchangeable_key, values::flag, acts, harmless, allowed,
         "Whether an instance that moves or fails over may use another member's volume of the same "
         "name instead; both volumes need the key",
         "false"},
        {dependent_key, values::flag, acts, harmless, allowed,
         "Whether the volume is tied to an instance; read-only, set on the disk device", "false"},
        {"initial.gid", values::count, acts, harmless, allowed,
         "Group of the volume's directory at creation", "0"},
        {"initial.mode", values::mode, acts, harmless, allowed,
         "Mode of the volume's directory at creation", "0711"},
        {"initial.uid", values::count, acts, harmless, allowed,
         "Owner of the volume's directory at creation", "0"},
        {"size", values::size, acts, harmless, allowed, "Size limit of the volume"},
        snapshots_expiry,
        snapshots_expiry_manual,
        snapshots_pattern_key({"string", values::is_snapshot_pattern}),
        {"snapshots.schedule",
         {"string", is_volume_schedule},
         acts,
         harmless,
         allowed,
         "When snapshots are taken: as in crontab(5), @daily and the like"},
        {"security.shifted", values::flag, acts, harmless, allowed,
         "Whether instances with different ID maps can use the volume: they always can", "true"},
        {"security.shared", values::flag, start, harmless, allowed,
         "Whether several virtual machines may write to the block volume at the same time",
         "false"},
        {"security.unmapped", values::flag, acts, harmless, allowed,
         "Whether only the ID maps that use the volume when the key is set own its files", "false"},
        {"user.", values::any, acts, secret, allowed, "Free-form user keys"},
        {"volatile.", values::any, acts, secret, allowed,
         "Internal state recorded by the server"}}});
  return all;
}

status check_volume_config(const string_map& config, const string_map& before) {
  MUSTER_TRY(text_rules::check_config(config));
  if (units::is_true(value_in(config, "security.unmapped")) &&
      units::is_true(value_in(config, "security.shifted")))
    return fail(errc::bad_request,
                "security.unmapped and security.shifted are mutually exclusive: unset one of them");
  for (const auto& [key, value] : config) {
    if (value_in(before, key) == value || is_driver_key(key)) continue;
    if (key == kept_for_key)
      return fail(errc::bad_request, "The volume key \"" + key + "\" is set by the server only");
    const auto* known = find_key(volume_keys().keys, key);
    if (!known)
      return fail(errc::bad_request,
                  explain_unsupported("volume", key, "Invalid option for volume: \"" + key + "\""));
    if (!value.empty() && !known->takes.is_valid(value)) return bad_value(key, value);
  }
  return ok();
}

status check_driver_keys(std::string_view driver, const string_map& config,
                         const string_map& before) {
  const auto* of = keeper::find_driver(keeper::pool_drivers(), driver);
  for (const auto& [key, value] : config) {
    if (value_in(before, key) == value || !is_driver_key(key)) continue;
    const auto* known = of ? find_key(of->volume_keys, key) : nullptr;
    if (!known)
      return fail(errc::bad_request, "Invalid option for volume: \"" + key +
                                         "\" is not supported in " + std::string(driver) +
                                         " pools");
    if (!value.empty() && !known->takes.is_valid(value))
      return fail(errc::bad_request, "Invalid value \"" + value + "\" for " + key + " (" +
                                         std::string(known->about) + ")");
  }
  return ok();
}

void drop_foreign_keys(std::string_view driver, string_map& config) {
  config.erase(dependent_key);
  std::erase_if(config, [&](const auto& item) { return !check_driver_keys(driver, {item}); });
  for (const char* key :
       {"block.create_options", "block.mount_options", "block.filesystem", "zfs.use_refquota"})
    if (!check_volume_in_pool(driver, config)) config.erase(key);
}

status check_volume_in_pool(std::string_view driver, const string_map& config,
                            const string_map* before) {
  MUSTER_TRY(check_driver_keys(driver, config, before ? *before : string_map{}));
  const auto* of = volume_driver_named(driver);
  if (!of || !of->facts().check_volume) return ok();
  std::vector<std::string> fixed(std::begin(storage::creation_keys),
                                 std::end(storage::creation_keys));
  if (units::is_true(value_in(config, "zfs.block_mode"))) fixed.emplace_back("zfs.blocksize");
  const auto chosen = [](const string_map& in, const std::string& key) {
    const auto value = value_in(in, key);
    return value == "ext4" || value == "false" ? "" : value;
  };
  for (const auto& key : fixed)
    if (before && chosen(*before, key) != chosen(config, key))
      return fail(errc::bad_request,
                  key + " cannot be changed: it applies when the volume is created");
  return of->facts().check_volume(config);
}

status apply_initial_keys(const state_view& s, instance& i) {
  constexpr std::string_view initial = "initial.";
  const auto devices = expand(s, i).devices;
  const auto pool = s.by_name<storage_pool>({}, root_pool_of(devices)).value_or(storage_pool{});
  string_map config;
  for (const auto& [name, device] : devices)
    for (const auto& [full, value] : device) {
      if (!full.starts_with(initial) || value.empty() || value_in(device, "path") != "/") continue;
      const auto key = full.substr(initial.size());
      if (key.starts_with("user.") || is_driver_key(key)) config[key] = value;
    }
  // Earlier releases accepted any key for the drivers that they had.
  if (!volume_driver_named(pool.driver)) drop_foreign_keys(pool.driver, config);
  storage::add_driver_defaults(pool, config);
  MUSTER_TRY(check_volume_in_pool(pool.driver, config));
  for (const auto& [key, value] : config)
    i.config.try_emplace(std::string(volume_notes) + key, value);
  return ok();
}

}  // namespace muster::http
