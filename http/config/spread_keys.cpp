#include "http/config/spread_keys.hpp"

#include "actors/networks/drivers/network_driver.hpp"
#include "actors/pools/pool_driver.hpp"
#include "http/config/volume_keys.hpp"
#include "http/extensions/extensions.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/codec/levels.hpp"
#include "storage/driver_pools/driver_keys.hpp"

namespace muster::http {

const spread_noun pool_noun{
    table::storage_pool, "/1.0/storage-pools", "storage pool", "Storage pool", "Pool",
    errc::refused};
const spread_noun network_noun{table::network, "/1.0/networks", "network",
                               "Network",      "Network",       errc::bad_request};

namespace {

/// Storage drivers, or types of networks.
std::vector<const keeper::driver*> drivers_of(const spread_noun& n) {
  std::vector<const keeper::driver*> all;
  const auto add = [&](const auto& of) {
    for (const auto& d : of) all.push_back(&d);
  };
  n.where == table::storage_pool ? add(keeper::pool_drivers()) : add(networks::network_drivers());
  return all;
}

const keeper::driver* driver_of(const spread_noun& n, std::string_view kind) {
  for (const auto* d : drivers_of(n))
    if (d->name == kind) return d;
  return nullptr;
}

/// Begins keys of a pool that are those of its new volumes.
constexpr std::string_view of_volumes = "volume.";

bool is_volume_default(const spread_noun& n, const std::string& key) {
  const auto is_free = [&](std::string_view name) {
    return key.starts_with(std::string(of_volumes) + std::string(name));
  };
  return n.where == table::storage_pool && key.starts_with(of_volumes) && !is_free("user.") &&
         !is_free("volatile.") && !is_free("dependent");
}

/// "dir or btrfs"
std::string choice_of(const std::vector<const keeper::driver*>& all) {
  std::string text;
  for (const auto* d : all)
    text += (d == all.front() ? "" : d == all.back() ? " or " : ", ") + std::string(d->name);
  return text;
}

}  // namespace

const std::vector<key_table>& spread_keys() {
  static const auto all = [] {
    std::vector<key_table> made;
    for (const auto* n : {&pool_noun, &network_noun})
      for (const auto* d : drivers_of(*n)) {
        const std::string of = n == &pool_noun ? "storage-" : "network-";
        key_table keys{of + std::string(d->name), "common", d->keys};
        for (auto& k : keys.keys) k.is_member_specific = is_member_key(n->where, k.name);
        if (n == &pool_noun)
          keys.keys.push_back({of_volumes, values::any, effect::acts, secrecy::harmless,
                               tenant_access::denied,
                               "Default keys for new custom volumes: volume.size=10GiB"});
        made.push_back(std::move(keys));
      }
    return made;
  }();
  return all;
}

status check_known(const spread_noun& n, const std::string& kind, std::uint32_t level) {
  const auto* of = driver_of(n, kind);
  if (!of || level >= of->since_level) return ok();
  return fail(
      errc::unavailable,
      "\"" + kind + "\" is not supported by members of an earlier version: upgrade them first");
}

status check_kind(const spread_noun& n, const std::string& kind) {
  const bool is_pool = n.where == table::storage_pool;
  if (kind.empty())
    return fail(errc::bad_request, is_pool ? "No driver provided" : "No network type provided");
  if (driver_of(n, kind)) return ok();
  return fail(errc::bad_request,
              explain_unsupported("type", kind,
                                  (is_pool ? "Storage driver \"" : "Network type \"") + kind +
                                      "\" is not supported: use " + choice_of(drivers_of(n))));
}

status check_keys(const spread_noun& n, const std::string& kind, const std::string& name,
                  const string_map& config) {
  const auto* of = driver_of(n, kind);
  for (const auto& [key, value] : config) {
    const auto most = is_member_key(n.where, key) ? limits::member_value_bytes_max
                                                  : limits::config_value_bytes_max;
    if (value.size() > most) return fail(errc::bad_request, "The value of " + key + " is too long");
    if (key.starts_with("user.") || key.starts_with("volatile.")) continue;
    const auto* at = of ? find_key(of->keys, key) : nullptr;
    if (!at && is_volume_default(n, key)) {
      const auto volume_key = key.substr(of_volumes.size());
      if (auto good = check_driver_keys(kind, {{volume_key, value}}); !good) return good;
      at = find_key(volume_keys().keys, volume_key);
    }
    if (!at)
      return fail(errc::bad_request,
                  explain_unsupported(n.where == table::network ? "network" : "pool", key,
                                      "Invalid option for " + std::string(n.noun) + " \"" + name +
                                          "\" option \"" + key + "\""));
    if (!value.empty() && !at->takes.is_valid(value))
      return fail(errc::bad_request, "Invalid value for " + std::string(n.noun) + " \"" + name +
                                         "\" option \"" + key + "\": \"" + value + "\"");
  }
  return ok();
}

status check_together(const spread_noun& n, std::string_view kind, const string_map& before,
                      const string_map& config) {
  const auto* of = driver_of(n, kind);
  return of ? of->check(before, config) : ok();
}

void fill_defaults(const spread_noun& n, std::string_view kind, const state_view& state,
                   string_map& config, const std::function<std::uint64_t()>& chance) {
  if (const auto* of = driver_of(n, kind)) of->fill(state, config, chance);
}

status check_keys_known_to_all(const state_view& s, const string_map& config) {
  for (const std::string key :
       {"bridge.multicast_snooping", "ipv6.ra", "btrfs.compression", "volume.btrfs.compression",
        "btrfs.mount_options", "btrfs.create_options", "security.unmapped",
        "volume.security.unmapped"})
    if (!value_in(config, key).empty() &&
        s.only<cluster>().value_or(cluster{}).level < levels::sixth)
      return fail(errc::bad_request, "Cannot set " + key + ": upgrade all cluster members first");
  return ok();
}

status check_pool_keys_apply(const object& row, const string_map* before) {
  const auto& config = config_of(row);
  const bool has_errors = std::ranges::any_of(spread_of(row)->parts, [](const auto& one) {
    return one.second.state == part_state::errored;
  });
  for (const auto& [id, p] : spread_of(row)->parts) {
    const auto source = value_in(p.config, "source");
    for (const std::string key : {"btrfs.mount_options", "btrfs.create_options"})
      if (config.contains(key) && !source.empty() && !source.starts_with("/dev/") &&
          !source.ends_with(".img"))
        return fail(errc::bad_request, key + " does not apply to the directory " + source +
                                           ": change its file system or mount instead");
    if (units::is_true(value_in(config, "zfs.export")) && source.find('/') != source.npos &&
        !source.starts_with('/') && source.find('=') == source.npos)
      return fail(errc::bad_request, "zfs.export does not apply to the dataset " + source +
                                         ": its zpool may have other users");
  }
  if (const auto* pool = std::get_if<storage_pool>(&row)) {
    string_map defaults;
    storage::add_driver_defaults(*pool, defaults);
    if (auto good = check_volume_in_pool(pool->driver, defaults); !good) return good;
  }
  for (const std::string key :
       {"btrfs.create_options", "lvm.metadata_size", "lvm.thinpool_metadata_size",
        "volume.lvm.stripes", "volume.lvm.stripes.size"})
    if (before && !has_errors && value_in(*before, key) != value_in(config, key))
      return fail(errc::bad_request,
                  key + " cannot be changed: it applies when the pool is created");
  return ok();
}

}  // namespace muster::http
