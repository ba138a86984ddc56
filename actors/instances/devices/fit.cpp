#include "actors/instances/devices/fit.hpp"

#include "actors/instances/devices/device_changes.hpp"
#include "actors/instances/devices/disks.hpp"
#include "actors/instances/devices/host_side/borrowed_interface.hpp"
#include "actors/instances/devices/nics.hpp"
#include "actors/instances/devices/proxies.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::instances {

namespace {

/// What it was started with counts again when it has started itself anew: its init is another then.
constexpr const char* now_name = devices_name;
constexpr const char* start_name = "/devices.start";

void note(const container& of, const container& has, const char* name, pid_t init) {
  helper_wish w;
  w.what.nics = has.nics;
  w.what.disks = has.disks;
  w.what.proxies = has.proxies;
  w.options["init"] = std::to_string(init);
  (void)storage::write_passing_file(container_directory(of.data_dir, of.id) + name, encode(w)).ok();
}

std::optional<helper_wish> noted(const container& of, const char* name) {
  const auto text = storage::read_file(container_directory(of.data_dir, of.id) + name);
  auto w = text ? decode_wish(*text) : result<helper_wish>(text.error());
  return w ? std::optional(*std::move(w)) : std::nullopt;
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
    if (n.type == "phys") record_container_ifindex(c, n, init);
  }
  note(c, has, start_name, init);
  for (std::size_t i = 0; i < c.nics.size(); ++i)  // what cannot be is tried again soon, and told
    if (has.nics[i] != c.nics[i] && tune(c, has.nics[i], c.nics[i], init)) has.nics[i] = c.nics[i];
  note(c, has, now_name, init);
}

std::optional<container> devices_of(const container& c, pid_t init) {
  auto now = noted(c, now_name);
  if (now && now->option("init") != std::to_string(init)) now = noted(c, start_name);
  if (!now) return std::nullopt;
  std::erase_if(now->what.proxies, [&](const proxy& p) { return !is_served(c, p); });
  return std::move(now->what);
}

bool has_devices(const container& c, pid_t init) {
  const auto there = devices_of(c, init);
  if (!there) return true;
  auto wanted = c;
  name_nics(wanted.nics, there->nics);
  return changes_between(*there, wanted).is_none();
}

status fit(const container& c, pid_t init, const id_range& ids) {
  auto has = devices_of(c, init);
  if (!has) return ok();
  auto wanted = c;
  name_nics(wanted.nics, has->nics);
  const auto change = changes_between(*has, wanted);
  fitter by;
  const auto began = noted(c, start_name);
  const auto began_with = [&](const disk& d) {
    return began && std::any_of(began->what.disks.begin(), began->what.disks.end(),
                                [&](const disk& one) { return one.device == d.device; });
  };
  by.take_off(change.disks_off, has->disks, [&](const disk& d) {
    auto off = is_covered(d, has->disks) ? ok() : unplug(d, init, ids);
    if (off) let_go(c, d, began_with(d));
    if (off) hide_node(c, d);
    if (off && ids.count == 0 && !d.node.empty()) take_right(c, d);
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
  note(c, *has, now_name, init);
  return by.result();
}

void cut_off(const container& c) {
  std::vector<nic> had;
  for (const auto* name : {now_name, start_name})  // it may have started itself anew
    if (const auto there = noted(c, name))
      for (const auto& n : there->what.nics)
        if (std::ranges::find(had, n.host_name, &nic::host_name) == had.end()) had.push_back(n);
  for (const auto& n : had) cut_off(c, n);
  for (const auto* name : {now_name, start_name})  // their names may soon be those of others
    ::unlink((container_directory(c.data_dir, c.id) + name).c_str());
}

}  // namespace muster::instances
