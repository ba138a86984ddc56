#include "actors/host/qemu/changes.hpp"

#include "schemas/basic/quotes.hpp"

#include <algorithm>

namespace muster::instances::vms {

namespace {

/// The device attributes that change only at the next start, because the guest sees them as
/// hardware. Each is paired with the device key that sets it.
constexpr std::pair<const char*, const char*> next_start_attributes[]{
    {"kind", "source"},       {"source", "source"},          {"volume", "source"},
    {"bus", "io.bus"},        {"cache", "io.cache"},         {"hwaddr", "hwaddr"},
    {"readonly", "readonly"}, {"priority", "boot.priority"}, {"mtu", "mtu"},
    {"path", "path"},         {"directory", "source"},       {"recursive", "recursive"},
    {"wwn", "wwn"},           {"rom", "firmware"},           {"shared", "security.shared"}};

bool has_same_type(const vm_device& a, const vm_device& b) {
  return (a.kind() == "nic") == (b.kind() == "nic") &&
         (a.kind() == "share") == (b.kind() == "share");
}

/// Returns the device keys whose new values wait for the next start.
std::vector<std::string> next_start_keys(const virtual_machine& c, const std::string& name,
                                         const vm_device& running, const vm_device& wanted) {
  if (!has_same_type(running, wanted)) return {"type"};
  std::vector<std::string> keys;
  for (const auto& [attribute, key] : next_start_attributes) {
    // A VM that an earlier release started has no recorded boot priority to compare with.
    const bool is_known =
        std::string_view(attribute) != "priority" || running.attributes.contains(attribute);
    if (is_known &&
        value_in(running.attributes, attribute) != value_in(wanted.attributes, attribute))
      keys.emplace_back(key);
  }
  if (c.config.contains(next_hwaddr_key(name))) keys.emplace_back("hwaddr");
  return keys;
}

/// Returns the devices ("devices.NAME") and limit keys that differ from the configuration and can
/// be changed while the VM runs.
std::vector<std::string> outstanding_subjects(const hardware& has, const virtual_machine& c,
                                              std::uint64_t server_bytes) {
  std::vector<std::string> all;
  auto wanted = vm_devices_of(c);
  auto running = has.devices;
  follow_root_rename(running, wanted);
  for (const auto& [name, one] : running) {
    if (name.starts_with('/')) continue;
    const auto next = wanted.extract(name);
    const bool is_done =
        !next.empty() && one.is_connected &&
        (one.slot == absent_slot ? one.attributes == next.mapped().attributes
                                 : with_live_attributes(one, next.mapped()) == one);
    if (!is_done) all.push_back(device_subject(name));
  }
  for (const auto& [name, one] : wanted) all.push_back(device_subject(name));
  const auto& limits = c.vm().limits;
  if (has.base.cpus != limits.cpus || has.base.topology != limits.topology)
    all.emplace_back("limits.cpu");
  if (has.base.mib != mib_of(limits, server_bytes)) all.emplace_back("limits.memory");
  return all;
}

void add_base_hardware_changes(const base_hardware& running, const virtual_machine& c,
                               string_map& to) {
  const auto planned = plan_hardware(c, {running.has_kvm, running.has_screen, 1, 0}, false);
  if (!planned) {
    to["start"] = "the next start will fail: " + planned.error().detail;
    return;
  }
  const auto& next = planned->base;
  if (next.raw != running.raw) to["raw.qemu"] = at_next_start;
  if ((next.processor == "host") != (running.processor == "host"))
    to["migration.stateful"] = at_next_start;
  if (next.has_tpm != running.has_tpm)
    to[c.vm().tpm.empty() ? "tpm" : device_subject(c.vm().tpm)] = at_next_start;
  if (next.has_iommu != running.has_iommu) to["security.iommu"] = at_next_start;
  if (next.memory_hotplug != running.memory_hotplug) to["limits.memory.hotplug"] = at_next_start;
  if (next.has_startup_commands != running.has_startup_commands) to["raw.qemu.*"] = at_next_start;
  if (next.hides_virtualization != running.hides_virtualization && !running.is_basic)
    to["security.nesting"] = at_next_start;
  if (next.has_watchdog != running.has_watchdog) to["hardware.watchdog"] = at_next_start;
  if (next.has_huge_pages != running.has_huge_pages) to["limits.memory.hugepages"] = at_next_start;
  if (next.lacks_virtio != running.lacks_virtio) to["hardware.devices"] = at_next_start;
  if (next.is_windows != running.is_windows) to["image.os"] = at_next_start;
  if (next.firmware == running.firmware) return;
  const bool is_bios = next.firmware == "bios" || running.firmware == "bios";
  to[is_bios ? "security.csm" : "security.secureboot"] = at_next_start;
}

}  // namespace

attribute_class class_of_attribute(std::string_view name) {
  for (const auto& [attribute, key] : next_start_attributes)
    if (name == attribute) return attribute_class::next_start;
  return name == "read" || name == "write" || name == "size" ? attribute_class::live
                                                             : attribute_class::host_side;
}

vm_device with_live_attributes(const vm_device& running, const vm_device& wanted) {
  auto next = running;
  if (!has_same_type(running, wanted)) return next;
  next.copy_limits_from(wanted);
  for (const auto& [name, value] : wanted.attributes)
    if (class_of_attribute(name) != attribute_class::next_start) next.attributes[name] = value;
  // Routes follow a new MTU at once. A bridge port keeps the MTU that its guest uses.
  next.attributes.erase("route_mtu");
  const auto mtu = value_in(wanted.attributes, "mtu");
  if (mtu != value_in(running.attributes, "mtu") &&
      !value_in(wanted.attributes, "way").starts_with("veth "))
    next.attributes["route_mtu"] = mtu;
  return next;
}

void follow_root_rename(vm_device_map& running, const vm_device_map& wanted) {
  const auto is_root_part = [](const auto& one) { return one.second.kind() == "root"; };
  const auto old = std::ranges::find_if(running, is_root_part);
  const auto next = std::ranges::find_if(wanted, is_root_part);
  if (old == running.end() || next == wanted.end() || running.contains(next->first)) return;
  auto moved = running.extract(old);
  moved.key() = next->first;
  running.insert(std::move(moved));
}

bool matches_configuration(const hardware& has, const virtual_machine& c,
                           std::uint64_t server_bytes) {
  return has.failed.empty() && outstanding_subjects(has, c, server_bytes).empty();
}

std::string device_subject(const std::string& device) { return "devices." + device; }

string_map pending_changes(const hardware& has, const virtual_machine& c,
                           std::uint64_t server_bytes) {
  auto all = has.failed;
  for (const auto& subject : outstanding_subjects(has, c, server_bytes))
    all.try_emplace(subject, "is being applied");
  const auto wanted = vm_devices_of(c);
  auto running = has.devices;
  follow_root_rename(running, wanted);
  for (const auto& [name, one] : running)
    if (const auto next = wanted.find(name); next != wanted.end() && one.slot != absent_slot)
      for (const auto& key : next_start_keys(c, name, one, next->second))
        all[device_subject(name) + "." + key] = at_next_start;
  add_base_hardware_changes(has.base, c, all);
  return all;
}

std::string live_move_obstacle(const hardware& has, const virtual_machine& c) {
  const auto wanted = vm_devices_of(c);
  for (const auto& [name, one] : has.devices) {
    if (name.starts_with('/') || one.slot == absent_slot) continue;
    const auto device = "its device " + in_quotes(name);
    if (one.is_host_device()) return device + " is hardware of this server";
    if (one.kind() == "share") return device + " is a shared directory";
    const auto next = wanted.find(name);
    if (next == wanted.end() || one.is_leaving)
      return "the guest was asked to release " + device + " and has not done so";
    for (const auto& key : next_start_keys(c, name, one, next->second))
      if (key == "type" || key == "source" || key == "hwaddr")
        return "a new " + key + " of " + device + " is pending until the next start";
    if (value_in(one.attributes, "bus") == "nvme") return "QEMU cannot live-migrate NVMe disks";
    if (one.kind() == "nic" && one.place() == vm_place::usb)
      return "QEMU cannot live-migrate USB NICs";
    if (one.kind() == "disk" && !one.is_read_only() && value_in(one.attributes, "volume").empty())
      return device + " is a writable file or block device of this server";
  }
  if (has.base.has_startup_commands)
    return "raw.qemu.conf, raw.qemu.qmp.* or raw.qemu.scriptlet may have changed its hardware";
  if (has.base.processor == "host" && std::ranges::count(has.base.raw, "-cpu") == 0)
    return "it was started without migration.stateful and uses all features of the host CPU: "
           "restart it";
  return {};
}

status adapt_saved_hardware(hardware& saved, const virtual_machine& c, std::uint64_t server_bytes) {
  for (const auto& [name, here] : vm_devices_of(c)) {
    if (!saved.devices.contains(name)) continue;
    auto& one = saved.devices.at(name);
    const auto size = value_in(one.limits, "size");
    one = with_live_attributes(one, here);
    if (!size.empty()) one.limits["size"] = size;
    if (here.attributes.contains("volume")) one.attributes["volume"] = here.attributes.at("volume");
  }
  saved.base.generation_id = c.vm().generation_id;
  const auto changed = pending_changes(saved, c, server_bytes);
  return changed.empty() ? ok()
                         : fail(errc::refused,
                                changed.begin()->first + " has changed since the memory was saved");
}

}  // namespace muster::instances::vms
