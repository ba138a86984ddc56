#include "http/resources/validation/instance_validation.hpp"

#include "actors/host/limits/syscall_names.hpp"
#include "actors/reconcile/key_combinations.hpp"
#include "actors/state/instance_references.hpp"
#include "actors/state/networks/network_checks.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/restrictions/volatile_keys.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/placement/vm_support.hpp"
#include "http/config/device_keys.hpp"
#include "http/config/instance_keys.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"

namespace muster::http {

namespace {

/// Returns why the instance cannot have a disk; empty if it can.
std::string vm_disk_conflict(const instance& i, const string_map& device) {
  if (value_in(device, "type") != "disk") return {};
  for (const auto& [key, value] : device)
    if (!is_machine(i) && key.starts_with("limits.") && key.ends_with(".burst"))
      return key + " needs a virtual machine";
  return {};
}

/// Returns whether liblxc would have to give the NIC a name of one character, which it refuses.
bool has_too_short_name(const state_view& s, const instance& i, const string_map& device) {
  if (is_machine(i) || value_in(device, "type") != "nic" || value_in(device, "name").size() != 1)
    return false;
  return value_in(device, "nictype") != "routed" &&
         find_network(s, i.head.project, value_in(device, "network")).value_or(network{}).type !=
             "ovn";
}

/// Returns the entries of `after` that are new or changed.
template <class Map>
Map added_or_changed(const Map* before, Map after) {
  if (before)
    std::erase_if(after, [&](const auto& item) {
      const auto at = before->find(item.first);
      return at != before->end() && at->second == item.second;
    });
  return after;
}

failure bad_device(const std::string& name, const std::string& why) {
  return fail(errc::bad_request,
              "Invalid devices: Device validation failed for \"" + name + "\": " + why);
}

status check_name(const std::string& name) {
  const auto bad = [](const char* why) {
    return fail(errc::bad_request, std::string("Invalid instance name: Name ") + why);
  };
  if (name.empty()) return ok();  // a name will be generated
  if (name.size() > 63) return bad("must be 1-63 characters long");
  for (const char c : name)
    if (!std::isalnum(static_cast<unsigned char>(c)) && c != '-')
      return bad("can only contain alphanumeric and hyphen characters");
  if (name.find_first_not_of("0123456789") == std::string::npos) return bad("must not be a number");
  if (name.front() == '-' || name.back() == '-') return bad("must not start or end with a hyphen");
  return ok();
}

/// Checks the host paths of devices. Restricted projects may use only certain host directories.
status check_paths(const state_view& s, const instance& i, const device_map& devices) {
  const auto in = s.row<project>({}, {i.head.project.value}).value_or(project{});
  for (const auto& [name, device] : devices) {
    const auto source = value_in(device, "source");
    if (value_in(device, "type") != "disk" || source.empty() || !value_in(device, "pool").empty())
      continue;
    const auto below = state::seen_below(in, source);
    // A shifted mount would let the instance create root-owned files on the host.
    const bool is_shifted = units::is_true(value_in(device, "shift"));
    if (!below || (*below != "/" && is_shifted))
      return fail(errc::forbidden, "Invalid devices: Device validation failed for \"" + name +
                                       "\": restricted projects may use only the host paths in "
                                       "restricted.devices.disk.paths, and without \"shift\"");
  }
  return ok();
}

/// Checks that no NIC uses a MAC address that was generated for another instance. Generated
/// addresses are not stored in any record; `check_instance_references` checks the stored addresses.
status check_generated_addresses(const state_view& s, const instance& i,
                                 const device_map& devices) {
  for (const auto& [name, device] : devices) {
    const auto wanted = text_rules::lower(value_in(device, "hwaddr"));
    if (wanted.empty()) continue;
    const auto link = state::link_of(device);
    bool is_taken = false;
    const auto look = [&](const instance& other) {
      if (is_taken || other.head.id == i.head.id ||
          !state::refer_to_same_network(s, i.head.project, other.head.project, link))
        return;
      const auto theirs = expand(s, other).devices;
      for (const auto& n :
           instances::nics_of(s, theirs, other.uuid, other.owner, other.head.project))
        is_taken = is_taken || (value_in(theirs.at(n.device), "hwaddr").empty() &&
                                text_rules::lower(n.hwaddr) == wanted &&
                                state::link_of(theirs.at(n.device)) == link);
    };
    each_user_of(s, {table::network, link}, look);
    each_user_of(s, by_link(link), look);
    if (is_taken)
      return bad_device(name, "MAC address \"" + wanted + "\" already defined on another NIC");
  }
  return ok();
}

/// Checks the instance's devices, including those of its profiles.
status check_all_devices(const state_view& s, const instance* before, const instance& i) {
  const auto devices = expand(s, i).devices;
  const bool stays = before && before->head.project == i.head.project;
  const auto old = stays ? expand(s, *before).devices : device_map{};
  if (stays && old == devices) return ok();
  if (root_pool_of(devices).empty())
    return fail(
        errc::bad_request,
        "Invalid devices: Failed detecting root disk device: No root device could be found");
  MUSTER_TRY(check_disk_paths(devices));
  const auto changed_devices = added_or_changed(&old, devices);
  for (const auto& [name, device] : changed_devices)
    MUSTER_TRY(state::check_type_supports_device(s, i, name, device));
  MUSTER_TRY(check_pools_and_networks(s, i.head.project, changed_devices));
  MUSTER_TRY(check_generated_addresses(s, i, changed_devices));
  MUSTER_TRY(check_forwards(s, i.head.project, devices));
  for (const auto& [name, device] : changed_devices)
    if (const auto why = vm_disk_conflict(i, device); !why.empty())
      return fail(errc::bad_request,
                  "Invalid devices: Device validation failed for \"" + name + "\": " + why);
  for (const auto& [name, device] : changed_devices)
    if (has_too_short_name(s, i, device))
      return bad_device(name, "the \"name\" of this NIC needs at least 2 characters");
  return check_paths(s, i, changed_devices);
}

status check_changed_keys(const state_view& s, const string_map& config) {
  MUSTER_TRY(check_instance_config(config));
  const auto level = s.cluster_level();
  if (!supports(level, feature::full_root_copies) && !value_in(config, "rootfs.full_copy").empty())
    return fail(errc::unavailable,
                "Members of an earlier version would ignore rootfs.full_copy: upgrade them first");
  return supports(level, feature::extended_instance_keys) ? ok()
                                                          : check_known_to_earlier_releases(config);
}

}  // namespace

status check_instance(const state_view& s, const instance* before, const instance& i) {
  if (!before || before->name != i.name) MUSTER_TRY(check_name(i.name));
  auto config = added_or_changed(before ? &before->config : nullptr, i.config);
  MUSTER_TRY(check_changed_keys(s, config));
  MUSTER_TRY(configured_files_of(i.config));
  MUSTER_TRY(check_keys_of_kind(config, is_machine(i)));
  // A conflict that a profile has caused must not block other changes. The next start reports it.
  if (auto good = instances::check_key_combinations(expand(s, i).config, is_machine(i));
      !good &&
      (!before || instances::check_key_combinations(expand(s, *before).config, is_machine(i))))
    return good;
  if (is_machine(i)) MUSTER_TRY(workflows::check_all_support_vms(s));
  auto devices = added_or_changed(before ? &before->devices : nullptr, i.devices);
  MUSTER_TRY(check_devices(devices));
  const auto old = before ? std::optional<object>(*before) : std::nullopt;
  MUSTER_TRY(state::check_instance_references(s, old ? &*old : nullptr, i));
  return check_all_devices(s, before, i);
}

status check_profile(const state_view& s, const profile* before, const profile& p) {
  const auto config = added_or_changed(before ? &before->config : nullptr, p.config);
  for (const auto& [key, value] : config)
    if (key.starts_with("volatile."))
      return fail(errc::bad_request, "Volatile keys can only be set on instances: " + key);
  MUSTER_TRY(check_changed_keys(s, config));
  MUSTER_TRY(instances::check_denied_syscalls(before ? before->config : string_map{}, p.config));
  MUSTER_TRY(configured_files_of(p.config));
  const auto devices = added_or_changed(before ? &before->devices : nullptr, p.devices);
  MUSTER_TRY(check_devices(devices));
  MUSTER_TRY(check_disk_paths(p.devices));
  MUSTER_TRY(check_pools_and_networks(s, p.head.project, devices));
  instance any;
  any.head.project = p.head.project;
  return check_generated_addresses(s, any, devices);
}

status check_identity(const state_view& s, const instance& now, const string_map& wanted) {
  constexpr const char* key = "volatile.uuid";
  const auto uuid = value_in(wanted, key);
  const auto in = s.row<project>({}, {now.head.project.value});
  if (uuid.empty() || uuid == now.uuid || !in || state::may_hold_back(*in)) return ok();
  return fail(errc::forbidden, std::string(key) + " cannot be set by clients in project \"" +
                                   in->name + "\", which is restricted");
}

status keep_volatile_keys(const string_map& now, string_map& wanted, bool is_explicit) {
  using state::volatile_scope;
  for (const auto& [key, value] : wanted) {
    const auto what = state::volatile_scope_of(key);
    if (what == volatile_scope::none || value_in(now, key) == value) continue;
    // Ignore a volatile key of another server that the client merely passes along.
    if (what == volatile_scope::unknown && !is_explicit) continue;
    if (what == volatile_scope::unknown)
      return fail(errc::bad_request, "Unknown configuration key: " + key);
    if (is_explicit)
      return fail(errc::bad_request, key + " is managed by the server, and cannot be set");
  }
  const auto is_kept = [](const auto& item) {
    const auto what = state::volatile_scope_of(item.first);
    return what == volatile_scope::follows_files || what == volatile_scope::instance_only;
  };
  std::erase_if(wanted, is_kept);
  std::erase_if(wanted, [&](const auto& item) {
    const std::string_view key = item.first;
    // These NIC keys are computed on each read, and are not stored.
    const bool is_shown =
        key.starts_with("volatile.") && (key.ends_with(".hwaddr") || key.ends_with(".host_name"));
    return (is_shown || state::volatile_scope_of(item.first) == volatile_scope::unknown) &&
           !now.contains(item.first);
  });
  // Put the server-managed keys back into `wanted`. The key that lists the image templates to apply
  // at the next start is kept even if a client omits all volatile keys.
  for (const auto& item : now)
    if (is_kept(item) || (item.first == due_templates_key && !is_explicit)) wanted.insert(item);
  return ok();
}

void keep_requested_hwaddrs(const state_view& s, const string_map& requested, instance& i) {
  if (std::ranges::none_of(requested,
                           [](const auto& item) { return item.first.ends_with(".hwaddr"); }))
    return;
  const auto devices = expand(s, i).devices;
  for (const auto& nic : instances::nics_of(s, devices, i.uuid, i.owner, i.head.project)) {
    const auto key = "volatile." + nic.device + ".hwaddr";
    const auto wanted = value_in(requested, key);
    if (wanted.empty() || devices.at(nic.device).contains("hwaddr") ||
        text_rules::lower(wanted) == text_rules::lower(nic.hwaddr))
      i.config.erase(key);
    else
      i.config[key] = wanted;
  }
}

}  // namespace muster::http
