#include "actors/host/instance_devices/device_changes.hpp"

#include "actors/host/instance_devices/host_interface.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::instances {

namespace {

template <class Device>
const Device* find_device(const std::vector<Device>& all, const std::string& name) {
  const auto at =
      std::find_if(all.begin(), all.end(), [&](const Device& d) { return d.device == name; });
  return at == all.end() ? nullptr : &*at;
}

/// Removes `invalid_value`, which a device record does not store and which is therefore no change.
nic recorded_part(nic n) {
  n.invalid_value.clear();
  return n;
}

/// Without what can change while it stays.
nic fixed_part(nic n) {
  n.mtu = n.queue = n.priority = n.bridge_mtu = std::nullopt;
  n.ingress = n.egress = {};
  n.filter.clear();
  n.filter_label.clear();
  if (n.type == nic_type::veth) n.routes.clear();  // the server has these
  if (n.type == nic_type::overlay) {
    n.ipv6.clear();
    n.own6 = {};
    n.gate.reset();
  }
  n.qdisc = n.qdisc_attachment = {};
  n.unprobed = {};
  n.is_connected = true;
  n.invalid_value.clear();
  if (n.type != nic_type::routed) n.host_name.clear();
  if (n.type == nic_type::physical) n.hwaddr.clear();
  return n;
}

/// The options of a disk in memory are its size, which a remount changes, and its initial owner.
disk fixed_part(disk d) {
  if (d.is_in_memory()) d.options.clear();
  return d;
}

/// Whether nobody has chosen what it is called inside.
bool has_usual_name(const nic& n) {
  constexpr std::string_view usual = "eth";
  return n.name.starts_with(usual) && units::number(n.name.substr(usual.size()));
}

bool is_below(const disk& d, const std::vector<disk>& others) {
  return std::any_of(others.begin(), others.end(),
                     [&](const disk& o) { return d.path.starts_with(o.path + "/"); });
}

bool is_outer(const disk& a, const disk& b) { return a.path < b.path; }

}  // namespace

bool device_changes::is_none() const {
  return disks_off.empty() && disks_on.empty() && disks_tuned.empty() && nics_off.empty() &&
         nics_on.empty() && nics_tuned.empty() && proxies_off.empty() && proxies_on.empty();
}

void name_nics(std::vector<nic>& wanted, const std::vector<nic>& there) {
  for (auto& n : wanted) {
    const auto* old = find_device(there, n.device);
    if (old && n.name.empty() && has_usual_name(*old)) n.name = old->name;
    if (old && is_generated_name(n.host_name) && is_generated_name(old->host_name))
      n.host_name = old->host_name;
  }
  const auto is_taken = [&](const std::string& name) {
    return std::any_of(wanted.begin(), wanted.end(), [&](const nic& n) { return n.name == name; });
  };
  for (auto& n : wanted)
    for (unsigned i = 0; n.name.empty(); ++i)
      if (const auto name = "eth" + std::to_string(i); !is_taken(name)) n.name = name;
}

device_changes changes_between(const container& there, const container& wanted) {
  device_changes c;
  for (const auto& n : wanted.nics) {
    const auto* old = find_device(there.nics, n.device);
    if (!old || fixed_part(*old) != fixed_part(n))
      c.nics_on.push_back(n);
    else if (recorded_part(*old) != recorded_part(n))
      c.nics_tuned.push_back(n);
  }
  for (const auto& n : there.nics)
    if (const auto* next = find_device(wanted.nics, n.device);
        !next || fixed_part(*next) != fixed_part(n))
      c.nics_off.push_back(n);
  for (const auto& d : there.disks)
    if (const auto* next = find_device(wanted.disks, d.device);
        !next || fixed_part(*next) != fixed_part(d))
      c.disks_off.push_back(d);
  for (const auto& d : wanted.disks)
    if (const auto* old = find_device(there.disks, d.device);
        !old || fixed_part(*old) != fixed_part(d))
      c.disks_on.push_back(d);
    else if (*old != d)
      c.disks_tuned.push_back(d);
  for (const auto& p : there.proxies)
    if (const auto* next = find_device(wanted.proxies, p.device); !next || *next != p)
      c.proxies_off.push_back(p);
  for (const auto& p : wanted.proxies)
    if (const auto* old = find_device(there.proxies, p.device); !old || *old != p)
      c.proxies_on.push_back(p);
  // What lies below one that comes or goes would be hidden, or go with it.
  for (const auto& d : wanted.disks)
    if (const auto* old = find_device(there.disks, d.device);
        old && fixed_part(*old) == fixed_part(d) &&
        (is_below(d, c.disks_off) || is_below(d, c.disks_on))) {
      c.disks_off.push_back(d);
      c.disks_on.push_back(d);
    }
  std::stable_sort(c.disks_on.begin(), c.disks_on.end(), is_outer);
  std::stable_sort(c.disks_off.begin(), c.disks_off.end(),
                   [](const disk& a, const disk& b) { return is_outer(b, a); });
  return c;
}

}  // namespace muster::instances
