#include "actors/state/restrictions/volatile_keys.hpp"

#include <algorithm>
#include <array>

namespace muster::state {

namespace {

constexpr std::string_view volatile_keys = "volatile.";

/// The scope of each known volatile key. A name that ends in a dot is a prefix.
constexpr std::pair<std::string_view, volatile_scope> known_volatile_keys[]{
    {"image.", volatile_scope::follows_files},
    {"volume.", volatile_scope::follows_files},
    {"base_image", volatile_scope::follows_files},
    {"application.", volatile_scope::instance_only},
    {"health", volatile_scope::instance_only},
    {"cluster.group", volatile_scope::instance_only},
    {"evacuate.", volatile_scope::instance_only},
    {"healing.", volatile_scope::instance_only},
    {"ipv4.held", volatile_scope::instance_only},
    {"ipv4.lent", volatile_scope::instance_only},
    {"last_state.power", volatile_scope::instance_only},
    {"placement", volatile_scope::instance_only},
    {"rebalance.", volatile_scope::instance_only},
    {"snapshot.frozen", volatile_scope::instance_only},
    {"snapshot.stateful", volatile_scope::instance_only},
    {"vm.saved_state", volatile_scope::instance_only},
    {"uuid", volatile_scope::instance_only},
    {"uuid.generation", volatile_scope::instance_only},
    {"apply_quota", volatile_scope::none},
    {"move.destination", volatile_scope::instance_only},
    {"move.pool", volatile_scope::instance_only},
    {"apply_template", volatile_scope::none},
    {"cloud-init.instance-id", volatile_scope::none},
    {"container.oci", volatile_scope::none},
    {"idmap.", volatile_scope::none},
    {"last_state.idmap", volatile_scope::none},
    {"last_state.ready", volatile_scope::none},
};

/// The suffixes of Incus's volatile device keys. Clients bring such keys along from Incus, and they
/// have no effect in muster.
constexpr std::array of_devices{".apply_quota", ".ceph_rbd", ".created",    ".driver",
                                ".host_name",   ".hwaddr",   ".id",         ".mtu",
                                ".name",        ".uuid",     ".spoofcheck", ".vlan"};

/// Returns a snapshot's devices `then`, but with the root disk in the pool that the current devices
/// `now` name. Restoring a snapshot leaves the instance's files in their current pool.
device_map with_root_of(const device_map& now, device_map then) {
  const auto is_root = [](const auto& device) { return value_in(device.second, "path") == "/"; };
  const auto own = std::find_if(now.begin(), now.end(), is_root);
  if (own == now.end()) return then;
  const auto old = std::find_if(then.begin(), then.end(), is_root);
  if (old == then.end())
    then[own->first] = own->second;
  else
    old->second["pool"] = value_in(own->second, "pool");
  return then;
}

}  // namespace

volatile_scope volatile_scope_of(std::string_view key) {
  if (!key.starts_with(volatile_keys)) return volatile_scope::none;
  key.remove_prefix(volatile_keys.size());
  for (const auto& [name, what] : known_volatile_keys)
    if (name.ends_with('.') ? key.starts_with(name) : key == name) return what;
  const bool is_of_device =
      key.find(".last_state.") != key.npos ||
      std::any_of(of_devices.begin(), of_devices.end(), [&](const char* end) {
        return key.ends_with(end) && key.size() > std::string_view(end).size();
      });
  return is_of_device ? volatile_scope::none : volatile_scope::unknown;
}

bool is_portable_key(std::string_view key) {
  return !key.starts_with(volatile_keys) || key == base_image_key ||
         key == volume_description_key || key.starts_with(std::string(volume_notes) + "user.");
}

instance restored(instance now, const instance& then) {
  auto config = then.config;
  std::erase_if(config, [](const auto& item) {
    return volatile_scope_of(item.first) == volatile_scope::instance_only;
  });
  for (const auto& [key, value] : now.config)
    if (volatile_scope_of(key) == volatile_scope::instance_only) config[key] = value;
  now.architecture = then.architecture;
  now.description = then.description;
  now.image_fingerprint = then.image_fingerprint;
  now.config = std::move(config);
  now.devices = with_root_of(now.devices, then.devices);
  now.profiles = then.profiles;
  now.ephemeral = then.ephemeral;
  return now;
}

}  // namespace muster::state
