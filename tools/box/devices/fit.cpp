#include "tools/box/devices/fit.hpp"

#include "actors/host/instance_devices/device_changes.hpp"
#include "actors/host/instance_devices/running_devices.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/device_record.hpp"
#include "tools/box/devices/borrowed_interface.hpp"
#include "tools/box/devices/disks.hpp"
#include "tools/box/devices/memory_disks.hpp"
#include "tools/box/devices/nics.hpp"
#include "tools/box/devices/proxies.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::instances {

namespace {

void note(const container& of, const container& has, const char* name, pid_t init) {
  device_record record{{}, {{"init", std::to_string(init)}}};
  record.has.nics = has.nics;
  record.has.disks = has.disks;
  record.has.proxies = has.proxies;
  (void)store_device_record(container_directory(of.data_dir, of.id) + name, record).ok();
}

/// Changes devices one after the other, and remembers which could not be.
class fitter {
public:
  template <class Device, class How>
  void take_off(const std::vector<Device>& all, std::vector<Device>& has, const How& how) {
    for (const auto& d : all)
      if (is_done(d.device, how(d))) drop(has, d.device);
  }
  template <class Device, class How>
  void put_on(const std::vector<Device>& all, std::vector<Device>& has, const How& how) {
    for (const auto& d : all)
      if (is_done(d.device, how(d))) {
        drop(has, d.device);
        has.push_back(d);
      }
  }
  [[nodiscard]] status result() const {
    return failed_.empty() ? ok() : status(fail(errc::refused, failed_));
  }

private:
  template <class Device>
  static void drop(std::vector<Device>& has, const std::string& name) {
    std::erase_if(has, [&](const Device& d) { return d.device == name; });
  }
  bool is_done(const std::string& device, const status& how) {
    if (!how)
      failed_ +=
          (failed_.empty() ? "" : "; ") + ("device \"" + device + "\": ") + how.error().detail;
    return how.ok();
  }
  std::string failed_;
};

}  // namespace

void note_start(const container& c, pid_t init) {
  auto has = c;
  for (auto& n : has.nics) {
    n = as_begun(c, n);
    if (n.type == nic_type::physical) record_container_ifindex(c, n, init);
  }
  note(c, has, start_devices_name, init);
  for (std::size_t i = 0; i < c.nics.size(); ++i)  // what cannot be is tried again soon, and told
    if (has.nics[i] != c.nics[i] && tune(c, has.nics[i], c.nics[i], init)) has.nics[i] = c.nics[i];
  note(c, has, devices_name, init);
}

status fit(const container& c, pid_t init, const id_range& ids) {
  auto has = devices_of(c, init);
  if (!has) return ok();
  auto wanted = c;
  name_nics(wanted.nics, has->nics);
  auto change = changes_between(*has, wanted);
  // A device file that a removed device has covered takes its place.
  for (const auto& d : c.disks)
    if (is_covered(d, change.disks_off) && !is_covered(d, c.disks) &&
        std::ranges::count(change.disks_on, d.device, &disk::device) == 0)
      change.disks_on.push_back(d);
  fitter by;
  const auto began = load_device_record(container_directory(c.data_dir, c.id) + start_devices_name);
  const auto began_with = [&](const disk& d) {
    return began && std::any_of(began->has.disks.begin(), began->has.disks.end(),
                                [&](const disk& one) { return one.device == d.device; });
  };
  // Returns the new settings of a disk in memory that keeps its files.
  const auto same_memory = [&](const disk& d) -> const disk* {
    const auto next = std::ranges::find(c.disks, d.device, &disk::device);
    const bool is_same =
        next != c.disks.end() && d.is_in_memory() && next->host_path == d.host_path;
    return is_same ? &*next : nullptr;
  };
  for (const auto* changed : {&change.disks_off, &change.disks_tuned})
    for (const auto& d : *changed)
      if (const auto* next = same_memory(d))
        MUSTER_TRY(check_memory_change(c, d, *next).context("device \"" + d.device + "\""));
  by.put_on(change.disks_tuned, has->disks, [&](const disk& d) -> status {
    MUSTER_TRY(provide_memory(c, d, ids));
    return ok();
  });
  by.take_off(change.disks_off, has->disks, [&](const disk& d) {
    auto off = is_covered(d, has->disks) ? ok() : unplug(d, init, ids);
    if (off && d.is_in_memory() && !same_memory(d)) release_memory(c, d, began_with(d));
    if (off) let_go(c, d, began_with(d));
    if (off) hide_node(c, d);
    if (off && ids.count == 0 && d.node) take_right(c, d);
    return off;
  });
  by.take_off(change.nics_off, has->nics, [&](const nic& n) { return unplug(c, n, init); });
  by.take_off(change.proxies_off, has->proxies, [&](const proxy& p) { return unplug(c, p); });
  by.put_on(change.nics_on, has->nics, [&](const nic& n) { return plug(c, n, init); });
  by.put_on(change.nics_tuned, has->nics, [&](const nic& n) {
    const auto was = std::find_if(has->nics.begin(), has->nics.end(),
                                  [&](const nic& one) { return one.device == n.device; });
    return tune(c, *was, n, init);
  });
  by.put_on(change.disks_on, has->disks, [&](const disk& d) {
    auto on = plug(c, d, init, ids, is_covered(d, c.disks));
    if (!began_with(d)) let_go(c, d, false);
    return on;
  });
  by.put_on(change.proxies_on, has->proxies, [&](const proxy& p) { return plug(c, p, init, ids); });
  note(c, *has, devices_name, init);
  return by.result();
}

void cut_off(const container& c) {
  std::vector<nic> had;
  for (const auto* name : {devices_name, start_devices_name})  // it may have started itself anew
    if (const auto there = load_device_record(container_directory(c.data_dir, c.id) + name))
      for (const auto& n : there->has.nics)
        if (n.type == nic_type::ipvlan ||
            std::ranges::find(had, n.host_name, &nic::host_name) == had.end())
          had.push_back(n);
  for (const auto& n : had) cut_off(c, n);
  for (const auto* name :
       {devices_name, start_devices_name})  // their names may soon be those of others
    ::unlink((container_directory(c.data_dir, c.id) + name).c_str());
}

}  // namespace muster::instances
