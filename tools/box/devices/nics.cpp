#include "tools/box/devices/nics.hpp"

#include "actors/host/instance_devices/device_rules.hpp"
#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/host/instance_devices/vlans.hpp"
#include "actors/host/net/qdiscs.hpp"
#include "schemas/applications.hpp"
#include "schemas/box/nic_text.hpp"
#include "storage/data_layout.hpp"
#include "tools/box/devices/borrowed_interface.hpp"
#include "tools/box/devices/hooks.hpp"
#include "tools/box/devices/routed_nics.hpp"
#include "tools/box/devices/static_addresses.hpp"

#include <algorithm>
#include <sstream>
#include <unistd.h>

namespace muster::instances {

namespace {

/// One of the server is as it was there, others as the link that they are on.
interface_settings usual_sizes(const container& c, const nic& n) {
  if (n.type == nic_type::physical) return original_settings(c, n);
  const auto above = read_interface_settings(parent_link(n));
  return {{}, above ? above->mtu : "1500", "1000"};
}

status make_veth(const container& c, const nic& n, pid_t init) {
  const auto mtu = n.mtu ? std::to_string(*n.mtu) : usual_sizes(c, n).mtu;
  return run_steps(
      {[&] { return check_name_is_free(c.uuid, n); },
       [&] {
         return host_net::add_link({}, n.host_name,
                                   {"mtu", mtu, "type", "veth", "peer", "name", n.name, "mtu", mtu,
                                    "address", n.hwaddr, "netns", std::to_string(init)});
       },
       [&] { return mark_host_interface(c.uuid, n); },
       [&] {
         return n.link.empty() ? ok() : host_net::set_link({}, n.host_name, {"master", n.link});
       },
       [&] { return configure_bridge_port(n); },
       [&] { return host_net::set_link({}, n.host_name, {n.is_connected ? "up" : "down"}); }});
}

/// It gets its name inside: Linux 6.1 refuses one that the server has, too.
status make_on_parent(const nic& n, pid_t init) {
  const auto there = std::to_string(init);
  const auto first = "mum" + there;
  host_net::arguments settings{"link", n.link, "netns", there};
  if (!n.hwaddr.empty()) settings.insert(settings.end(), {"address", n.hwaddr});
  settings.insert(settings.end(), {"type", nic_text::format(n.type), "mode", link_mode_of(n)});
  if (auto made = host_net::add_link({}, first, settings); !made) return made;
  auto named = host_net::set_link(netns::of_process(init), first, {"name", n.name});
  if (!named) (void)delete_interface(netns::of_process(init), first).ok();
  return named;
}

status give_address(const nic& n, pid_t init) {
  if (n.type == nic_type::ipvlan) return configure_ipvlan(n, netns::of_process(init));
  if (auto done = configure_static_ipv6(n, netns::of_process(init)); !done || !n.own) return done;
  host_net::batch commands;
  commands.add({"addr", "add", n.own->text(), "dev", n.name});
  if (n.gateway)
    commands.add({"route", "append", "default", "via", n.gateway->text(), "dev", n.name});
  return commands.run(netns::of_process(init));
}

/// Returns whether the host-side interface is not that of another NIC with the same `host_name`.
bool has_own_host_side(const container& c, const nic& n) {
  return n.type != nic_type::routed || provably_owns_host_interface(c.uuid, n);
}

bool has_host_rules(const nic& n) { return n.type == nic_type::veth || n.type == nic_type::routed; }

/// Adds the NIC's queuing discipline: below its rate limit, at each queue of a tap, or at the root.
void add_qdisc(host_net::batch& to, const nic& n, unsigned queues) {
  const auto add = [&](const std::string& parent) {
    to.add({"qdisc", "add", "dev", n.host_name, "parent", parent, n.qdisc});
  };
  if (n.ingress.rate != 0) return add("1:1");
  if (queues <= 1 || n.qdisc_attachment == "root") return add("root");
  to.add({"qdisc", "add", "dev", n.host_name, "root", "handle", "1:", "mq"});
  for (unsigned queue = 1; queue <= queues; ++queue) {
    std::ostringstream parent;
    parent << "1:" << std::hex << queue;
    add(parent.str());
  }
}

/// Appends the parameters of a token bucket, which tbf and police have in common.
std::vector<std::string> with_token_bucket(std::vector<std::string> command,
                                           const nic_rate& limit) {
  // A bucket holds at least 10 ms of traffic, and a large packet.
  const auto least_bytes = [](std::uint64_t rate) {
    return std::max<std::uint64_t>(rate / 800, 65536);
  };
  command.insert(command.end(),
                 {"rate", std::to_string(limit.rate) + "bit", "burst",
                  std::to_string(std::max(least_bytes(limit.rate), limit.bucket / 8))});
  // The burst rate has a second bucket, whose size tc calls "mtu".
  if (limit.burst != 0)
    command.insert(command.end(), {"peakrate", std::to_string(limit.burst) + "bit", "mtu",
                                   std::to_string(2 * least_bytes(limit.burst))});
  return command;
}

status make(const container& c, nic n, pid_t init) {
  if (is_routed_nic(n))
    return run_steps(
        {[&] { return create_routed_nic(c, n, init); }, [&] { return update_hooked_nic(c, n); }});
  if (n.type == nic_type::veth) return make_veth(c, n, init);
  if (n.type == nic_type::physical) return_interface_after_reboot(c, n);
  n.link = parent_link(n);
  if (n.type != nic_type::physical) return make_on_parent(n, init);
  MUSTER_TRY(record_borrowed_interface(c, n));
  return run_steps(
      {[&] { return host_net::set_link({}, n.link, {"down"}); },
       [&] {
         return host_net::set_link({}, n.link, {"name", n.name, "netns", std::to_string(init)});
       },
       [&] {
         return record_container_ifindex(c, n, init), pin_network_namespace(c, n, init), ok();
       }});
}

}  // namespace

std::string link_mode_of(const nic& n) {
  return nic_text::format(n.mode == nic_mode::unset ? nic_mode::bridge : n.mode);
}

/// What it receives is held where the server sends it; what it sends, where the server takes it.
status hold_to_rates(const container& c, const nic& n) {
  const auto where = host_side_of(c, n);
  const auto& end = n.host_name;
  const auto present = host_net::qdiscs_of(where, interface_index(where, end));
  if (!present) return present.error();
  auto commands = host_net::batch::for_traffic_control();
  if (present->has_root) commands.add({"qdisc", "del", "dev", end, "root"});
  if (present->has_ingress) commands.add({"qdisc", "del", "dev", end, "ingress"});
  if (n.ingress.rate != 0)
    commands.add(with_token_bucket(
        {"qdisc", "add", "dev", end, "root", "handle", "1:", "tbf", "latency", "100ms"},
        n.ingress));
  if (!n.qdisc.empty()) {
    const auto link = read_interface(where, end);
    if (!link) return link.error();
    add_qdisc(commands, n, link->tap_queues);
  }
  if (n.egress.rate != 0) {
    commands.add({"qdisc", "add", "dev", end, "ingress"});
    commands.add(with_token_bucket({"filter", "add", "dev", end, "parent", "ffff:", "matchall",
                                    "action", "police", "conform-exceed", "drop"},
                                   n.egress));
  }
  return commands.run(where);
}

status set_carrier(const container& c, const nic& n) {
  if (n.type != nic_type::veth && !is_routed_nic(n)) return ok();
  const auto link = read_interface(host_side_of(c, n), n.host_name);
  if (!link) return link.error();
  if (link->is_up == n.is_connected) return ok();
  if (n.is_connected && is_routed_nic(n)) return reconnect_routed_nic(c, n);
  return host_net::set_link(host_side_of(c, n), n.host_name, {n.is_connected ? "up" : "down"});
}

result<lxc_lines> nic_lines(const container& c) {
  const bool has_wires_only = std::all_of(c.nics.begin(), c.nics.end(), is_routed_nic);
  if (!c.nics.empty() && ::geteuid() != 0)
    return fail(errc::refused, "network devices need root: this server runs as an ordinary user");
  for (const auto& n : c.nics)
    if (auto there = prepare_vlan(n); !there) return there.error();
  lxc_lines all;
  if (has_wires_only) all.emplace_back("lxc.net.0.type", "empty");
  if (has_wires_only && is_application(c.config)) all.emplace_back("lxc.net.0.flags", "up");  // lo
  std::size_t i = 0;
  for (auto n : c.nics) {
    if (auto unused = probe_neighbours(n); !unused) return unused.error();
    if (auto free = check_name_is_free(c.uuid, n); !free) return free.error();
    if (has_host_rules(n))  // it is held from its first packet on
      if (auto held = apply_filter(c, n); !held) return held.error();
    if (is_routed_nic(n)) continue;
    n.link = parent_link(n);
    const auto add = [&](const char* key, const std::string& value) {
      if (!value.empty()) all.emplace_back("lxc.net." + std::to_string(i) + "." + key, value);
    };
    add("type", nic_text::format(n.type));
    add("link", n.link);
    add("name", n.name);
    add("flags", "up");
    add("mtu", nic_text::format(n.mtu));
    if (n.type == nic_type::ipvlan) add("ipvlan.mode", nic_text::format(n.mode));
    if (n.type == nic_type::macvlan) add("macvlan.mode", link_mode_of(n));
    if (n.type == nic_type::veth) add("veth.pair", initial_name(c.uuid, n));
    add("hwaddr", n.hwaddr);
    if (n.own)  // liblxc 5.0 miscounts the broadcast address
      add("ipv4.address", n.own->text() + " " + n.own->addresses().last.text());
    if (n.own) add("ipv4.gateway", nic_text::format(n.gateway));
    MUSTER_TRY(record_borrowed_interface(c, n));
    ++i;
  }
  return all;
}

status plug(const container& c, const nic& n, pid_t init) {
  const bool is_usual = !n.mtu && !n.queue && n.ingress.rate == 0 && n.egress.rate == 0 &&
                        n.filter.empty() && n.qdisc.empty() && n.is_connected &&
                        (n.type != nic_type::physical || n.hwaddr.empty());
  MUSTER_TRY(run_steps({[&] { return prepare_vlan(n); }, [&] { return probe_neighbours(n); },
                        [&] { return has_host_rules(n) ? apply_filter(c, n) : ok(); },
                        [&] { return make(c, n, init); }}));
  auto made = n;
  auto done =
      run_steps({[&] { return is_usual ? ok() : tune(c, made, n, init); },
                 [&] { return host_net::set_link(netns::of_process(init), n.name, {"up"}); },
                 [&] { return is_routed_nic(n) ? ok() : give_address(n, init); }});
  // No record has the interface, so nothing else would remove it.
  if (const auto removed = done ? ok() : unplug(c, n, init); !removed)
    return fail(done.error().code,
                done.error().detail +
                    "; the interface stays until the next restart: " + removed.error().detail);
  return done;
}

status unplug(const container& c, const nic& n, pid_t init) {
  if (is_routed_nic(n))
    return run_steps({[&] { return disable_hooked_nic(c, n); },
                      [&] { return remove_proxy_entries(proxy_entries_of(n)); },
                      [&] {
                        return has_own_host_side(c, n)
                                   ? delete_interface(host_side_of(c, n), n.host_name)
                                   : ok();
                      },
                      [&] {
                        return remove_device_rules(container_directory(c.data_dir, c.id),
                                                   device_rules::kind::filter, n.device);
                      }});
  if (n.type == nic_type::veth) {  // one that has gone is nobody else's
    if (auto gone = owns_host_interface(c.uuid, n) ? delete_interface({}, n.host_name) : ok();
        !gone)
      return gone;
    return remove_device_rules(container_directory(c.data_dir, c.id), device_rules::kind::filter,
                               n.device);
  }
  if (auto removed = unroute_ipvlan(n); !removed) return removed;
  if (n.type != nic_type::physical) return delete_interface(netns::of_process(init), n.name);
  return return_interface_to_host(c, n, init);
}

void cut_off(const container& c, const nic& n) {
  if (is_named_by_address(n.host_name)) return;          // another instance may have both by now
  (void)remove_proxy_entries(proxy_entries_of(n)).ok();  // no hook knows one that came later
  const auto where = host_side_of(c, n);
  (void)unroute_ipvlan(n).ok();  // the next NIC with these addresses replaces what is left
  if (interface_index(where, n.host_name) == 0 || !has_own_host_side(c, n)) return;
  if (is_routed_nic(n))
    (void)host_net::set_link(where, n.host_name, {"down"}).ok();  // quicker than to go
  else if (n.type == nic_type::veth && provably_owns_host_interface(c.uuid, n))
    (void)unplug(c, n, 0).ok();  // liblxc takes only those that it has made
}

nic as_begun(const container& c, nic n) {
  if (n.type == nic_type::veth) n.host_name = initial_name(c.uuid, n);
  n.queue.reset();
  n.qdisc.clear();
  n.ingress.rate = n.egress.rate = 0;  // filters are there from the beginning
  return n;
}

status tune(const container& c, nic& has, const nic& n, pid_t init) {
  const nic was = has;
  if (has_host_rules(n) && !owns_host_interface(c.uuid, was))
    return fail(errc::refused,
                "the NIC's host-side interface no longer exists: restart the instance");
  const bool is_renamed = was.host_name != n.host_name;
  if (has_host_rules(n) &&
      (is_renamed || was.filter != n.filter || was.filter_label != n.filter_label))
    if (auto held = apply_filter(c, n, was.host_name); !held) return held;
  if (is_renamed) {
    if (auto named = rename_host_interface(c.uuid, was, n); !named) return named;
    has.host_name = n.host_name;
    if (auto held = apply_filter(c, n); !held) return held;
  }
  if (auto set = set_carrier(c, n); !set) return set;
  auto wanted = usual_sizes(c, n);
  // The bridge itself may get its new MTU a moment later.
  if (was.bridge_mtu != n.bridge_mtu) wanted.mtu = std::to_string(n.bridge_mtu.value_or(1500));
  if (n.mtu) wanted.mtu = std::to_string(*n.mtu);
  if (n.queue) wanted.queue = std::to_string(*n.queue);
  if (n.type == nic_type::physical && !n.hwaddr.empty()) wanted.hwaddr = n.hwaddr;
  if (auto set = apply_interface_settings(netns::of_process(init), n.name, wanted); !set)
    return set;
  if (n.type == nic_type::overlay)
    if (auto updated = update_overlay_nic(c, was, n, init); !updated) return updated;
  if (n.type == nic_type::routed && (was.queue || n.queue))
    if (auto set = host_net::set_link({}, n.host_name,
                                      {"txqueuelen", std::to_string(n.queue.value_or(1000))});
        !set)
      return set;
  if (is_routed_nic(n)) return hold_to_rates(c, n);
  if (n.type != nic_type::veth) return ok();
  if (auto set = apply_interface_settings({}, n.host_name, wanted); !set) return set;
  return hold_to_rates(c, n);
}

}  // namespace muster::instances
