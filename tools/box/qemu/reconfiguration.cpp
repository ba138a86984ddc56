#include "tools/box/qemu/reconfiguration.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/host/qemu/agent_calls.hpp"
#include "actors/host/qemu/changes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/box/nic_text.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/devices/routed_nics.hpp"
#include "tools/box/qemu/shares.hpp"
#include "tools/box/qemu/taps.hpp"

#include <filesystem>
#include <set>

namespace muster::instances::vms {

namespace {

/// Returns a `nic` with the type, the link and the host-side name of a running NIC's tap.
nic tap_of(const std::string& name, const vm_device& one) {
  auto n = nic_text::from_connection(value_in(one.attributes, "way"));
  n.device = name;
  n.host_name = value_in(one.attributes, "end");
  return n;
}

class reconfiguration {
public:
  reconfiguration(const hotplug_context& w, hardware& has)
      : w_(w),
        has_(has),
        wanted_(vm_devices_of(w.c)),
        failed_before_(std::exchange(has.failed, {})) {}

  status run() {
    ::unlink((w_.directory + unplugged_name).c_str());
    follow_root_rename(has_.devices, wanted_);
    forget_released_devices();
    update_devices(true);
    if (!has_forwards(w_.c))
      for (const auto& [name, why] : apply_forwards(w_.c)) record_device(name, why);
    update_devices(false);
    for (const auto& [name, one] : vm_device_map(has_.devices))
      if (!name.starts_with('/') && !wanted_.contains(name)) record_device(name, remove(name));
    for (const auto& [name, one] : wanted_)
      if (!has_.devices.contains(name)) record_device(name, add(name, one));
    const auto before = has_.base;
    record("limits.cpu", "", update_cpus());
    if (const auto mib = mib_of(w_.c.vm().limits, memory_total_bytes()); mib != has_.base.mib)
      record("limits.memory", "", set_memory(w_.to, has_.base, mib));
    // Without an agent, the guest's own rules or its administrator bring new CPUs and memory
    // online.
    if (has_.base.cpus > before.cpus || has_.base.mib > before.mib)
      (void)query_agent(w_.c, message_type::wake, 5);
    return errors_.empty() ? ok() : status(fail(errc::refused, errors_));
  }

private:
  void record(const std::string& subject, const std::string& prefix, const status& how) {
    if (how) return;
    has_.failed[subject] = how.error().detail;
    errors_ += (errors_.empty() ? "" : "; ") + prefix + how.error().detail;
  }
  void record_device(const std::string& name, const status& how) {
    record(device_subject(name), "device " + in_quotes(name) + ": ", how);
  }

  /// Returns how long to wait for the guest to release a device or vCPU. The timeout is short if
  /// the last attempt failed, so that a guest that ignores the request does not delay every later
  /// configuration change.
  [[nodiscard]] std::chrono::seconds release_timeout(const std::string& subject) const {
    return std::chrono::seconds(failed_before_.contains(subject) ? 1 : 20);
  }

  /// Removes the devices that QEMU no longer has from the recorded hardware. A guest may release a
  /// device long after the request timed out, or by itself. Such a device is plugged in again if it
  /// is still configured.
  void forget_released_devices() {
    for (const auto& [name, one] : vm_device_map(has_.devices)) {
      if (name.starts_with('/')) continue;
      if (one.slot == absent_slot) {
        was_absent_.insert(name);
        has_.devices.erase(name);
        continue;
      }
      if (const auto there = is_plugged(w_.to, name, one); !there || *there) continue;
      const auto released = release_backing(w_, name, one);
      record_device(name, released);
      if (released) released_.insert(has_.devices.extract(name));
    }
  }

  void update_devices(bool nics) {
    for (auto& [name, one] : has_.devices) {
      const auto wanted = wanted_.find(name);
      if (wanted == wanted_.end() || (one.kind() == "nic") != nics) continue;
      const auto next = with_live_attributes(one, wanted->second);
      if (next == one && one.is_connected) continue;
      const auto done = nics                    ? update_nic(name, one, next)
                        : one.kind() == "share" ? mount(name, one)
                                                : apply_disk_settings(w_, name, next);
      if (done) one.copy_limits_from(next);
      record_device(name, done);
    }
  }

  status update_nic(const std::string& name, vm_device& one, const vm_device& next) {
    const auto* configured = find_device(w_.c.nics, name);
    if (!configured) return ok();  // the device becomes a disk at the next start
    const auto n = with_running_mtu(*configured, one);
    if (one.limits.contains("link") == n.is_connected)
      MUSTER_TRY(set_link(w_.to, name, one, n.is_connected));
    if (one.attributes == next.attributes && one.is_connected) return apply_tap_settings(w_.c, n);
    const auto was = tap_of(name, one);
    one.is_connected = false;
    MUSTER_TRY(move_tap(w_.c, was, n));
    one.attributes = next.attributes;
    MUSTER_TRY(connect_tap(w_.c, n));
    MUSTER_TRY(apply_tap_settings(w_.c, n));
    one.is_connected = true;
    const bool is_other_network = was.link != n.link || was.type != n.type;
    return is_other_network && n.is_connected ? toggle_link(w_.to, name, one) : ok();
  }

  [[nodiscard]] status check_can_mount(const vm_device& one) const {
    if (is_halted(container_directory(w_.c.data_dir, w_.c.id)))
      return fail(errc::refused,
                  "a paused guest cannot mount the directory: resume the instance first");
    const auto below =
        (std::filesystem::path(value_in(one.attributes, "path")) / "").lexically_normal().string();
    for (const auto& [name, other] : has_.devices)
      if (other.slot != absent_slot && value_in(other.attributes, "path").starts_with(below))
        return fail(errc::refused,
                    "it would hide the device " + in_quotes(name) + ": stop the instance first");
    return ok();
  }

  status mount(const std::string& name, vm_device& one) const {
    auto done = ask_guest_about_shares(w_.directory, message_type::mount, {{name, one}});
    one.is_connected = done.ok();
    return done;
  }

  status remove(const std::string& name) {
    auto gone =
        unplug_device(w_, name, has_.devices.at(name), release_timeout(device_subject(name)));
    if (gone) has_.devices.erase(name);
    return gone;
  }

  status add(const std::string& name, vm_device one) {
    if (one.kind() == "root")
      return fail(errc::refused, "the root disk can only be changed while the instance is stopped");
    if (uses_9p(one) && !was_absent_.contains(name))
      return fail(errc::refused,
                  "a 9p directory cannot be added while the VM runs: stop the instance first");
    if (uses_9p(one)) {
      one.slot = absent_slot;
      has_.devices[name] = one;
      return ok();
    }
    MUSTER_TRY(one.kind() == "share" && !was_absent_.contains(name) ? check_can_mount(one)
                                                                    : check_device_model(one));
    MUSTER_TRY(find_slot(has_, one));
    const auto old = released_.find(name);
    if (old != released_.end() && old->second.attributes == one.attributes &&
        is_slot_free(has_, old->second))
      one = old->second;  // reuse the slot, by which the guest identifies the device
    else if (one.kind() == "nic" || !value_in(one.attributes, "priority").empty())
      one.attributes["priority"] = "";  // the boot order changes only when the VM starts
    one.is_leaving = false;
    one.copy_limits_from(wanted_.at(name));
    const auto* n = find_device(w_.c.nics, name);
    MUSTER_TRY(n ? probe_neighbours(*n) : ok());
    MUSTER_TRY(plug_device(w_, name, one));
    if (one.slot == absent_slot) one.attributes = wanted_.at(name).attributes;
    auto connected = n ? connect_tap(w_.c, *n) : mount(name, one);
    one.is_connected = connected.ok();
    has_.devices[name] = one;
    return connected;
  }

  status update_cpus() {
    auto& base = has_.base;
    if (base.topology != w_.c.vm().limits.topology)
      return fail(errc::refused,
                  "the CPU topology of a running VM cannot be changed: stop it first");
    const auto present = w_.to.query("query-cpus-fast");
    MUSTER_TRY(present);
    if (const auto all = present->objects("return")) base.cpus = all->size();
    const auto cpus = w_.c.vm().limits.cpus;
    if (cpus == base.cpus) return ok();
    if (cpus < base.cpus && !base.has_kvm)  // QEMU 7.2 may hang if an emulated vCPU is removed
      return fail(errc::refused,
                  "vCPUs cannot be removed from a running emulated VM: stop it first");
    // The firmware initializes a new vCPU in SMM, which hangs when QEMU 7.2 emulates it.
    if (cpus > base.cpus && !base.has_kvm && base.firmware == "secure")
      return fail(errc::refused,
                  "vCPUs cannot be added to a running emulated VM with secure boot: stop it first");
    return set_cpus(w_.to, base.cpus, cpus, release_timeout("limits.cpu"));
  }

  const hotplug_context& w_;
  hardware& has_;
  const vm_device_map wanted_;
  const string_map failed_before_;
  vm_device_map released_;
  std::set<std::string> was_absent_;
  std::string errors_;
};

}  // namespace

status apply_configuration(const hotplug_context& w, hardware& has) {
  return reconfiguration(w, has).run();
}

void connect_after_move(const virtual_machine& c, hardware& has) {
  for (auto& [name, one] : has.devices) {
    const auto* n = find_device(c.nics, name);
    const auto connected = n ? connect_tap(c, with_running_mtu(*n, one)) : ok();
    one.is_connected = connected.ok();
    if (!connected) has.failed[device_subject(name)] = connected.error().detail;
  }
  for (const auto& [name, why] : apply_forwards(c)) has.failed[device_subject(name)] = why.detail;
}

}  // namespace muster::instances::vms
