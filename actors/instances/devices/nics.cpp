#include "actors/instances/devices/nics.hpp"

#include "actors/instances/devices/ends/host_end.hpp"
#include "actors/instances/devices/ends/lent_link.hpp"
#include "actors/instances/devices/held_filter.hpp"
#include "actors/instances/devices/nic_filter.hpp"
#include "actors/instances/devices/nic_scripts.hpp"
#include "actors/instances/devices/vlans.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::instances {

namespace {

/// One of the server is as it was there, others as the link that they are on.
link_sizes usual_sizes(const container& c, const nic& n) {
  if (n.type == "phys") return sizes_before(c, n);
  const auto above = sizes_of(n.link);
  return {{}, above ? above->mtu : "1500", "1000"};
}

status make_veth(const container& c, const nic& n, pid_t init) {
  const auto mtu = n.mtu.empty() ? usual_sizes(c, n).mtu : n.mtu;
  return in_turn({[&] { return check_name_is_free(c.uuid, n); },
                  [&] {
                    return run({"ip", "link", "add", "dev", n.host_name, "mtu", mtu, "type", "veth",
                                "peer", "name", n.name, "mtu", mtu, "address", n.hwaddr, "netns",
                                std::to_string(init)});
                  },
                  [&] {
                    mark_end(c.uuid, n);
                    return n.link.empty()
                               ? ok()
                               : run({"ip", "link", "set", "dev", n.host_name, "master", n.link});
                  },
                  [&] { return join_vlan(n); },
                  [&] {
                    return run({"ip", "link", "set", "dev", n.host_name, "up"});
                  }});
}

/// It gets its name inside: Linux 6.1 refuses one that the server has, too.
status make_macvlan(const nic& n, pid_t init) {
  const auto there = std::to_string(init);
  const auto first = "mum" + there;
  if (auto made = run({"ip", "link", "add", "link", n.link, "name", first, "address", n.hwaddr,
                       "netns", there, "type", "macvlan", "mode", "bridge"});
      !made)
    return made;
  auto named = run_in(init, {"ip", "link", "set", "dev", first, "name", n.name});
  if (!named) (void)run_in(init, {"ip", "link", "delete", "dev", first}).ok();
  return named;
}

status give_address(const nic& n, pid_t init) {
  if (n.own.empty()) return ok();
  auto given = run_in(init, {"ip", "addr", "add", n.own, "dev", n.name});
  if (!given || n.gateway.empty()) return given;
  return run_in(init, {"ip", "route", "append", "default", "via", n.gateway, "dev", n.name});
}

status make(const container& c, const nic& n, pid_t init) {
  const auto there = std::to_string(init);
  if (has_script(n)) return plug_by_script(c, n, init);
  if (n.type == "veth") return make_veth(c, n, init);
  if (n.type == "macvlan") return make_macvlan(n, init);
  take_left_back(c, n);
  lend(c, n);
  return in_turn(
      {[&] {
         return run({"ip", "link", "set", "dev", n.link, "down"});
       },
       [&] {
         return run({"ip", "link", "set", "dev", n.link, "name", n.name, "netns", there});
       },
       [&] { return note_inside(c, n, init), hold_network(c, n, init), ok(); }});
}

}  // namespace

/// What it receives is held where the server sends it; what it sends, where the server takes it.
status hold_to_rates(const container& c, const nic& n) {
  const auto there = [&](const command_words& command) {
    return n.type == wire_type ? run_in(router_of(c.data_dir, n.link), command)
                               : instances::run(command);
  };
  const auto qdisc = [&](const char* what, const char* where) {
    return command_words{"tc", "qdisc", what, "dev", n.host_name, where};
  };
  // What may come at once: a hundredth of a second's worth, and never less than a large packet.
  const auto burst = [](const std::string& rate) {
    return std::to_string(std::max<std::uint64_t>(units::number(rate).value_or(0) / 800, 65536));
  };
  (void)there(qdisc("del", "root")).ok();
  (void)there(qdisc("del", "ingress")).ok();
  if (!n.ingress.empty()) {
    auto command = qdisc("add", "root");
    command.insert(command.end(), {"tbf", "rate", n.ingress + "bit", "burst", burst(n.ingress),
                                   "latency", "100ms"});
    if (auto held = there(command); !held) return held;
  }
  if (n.egress.empty()) return ok();
  if (auto made = there(qdisc("add", "ingress")); !made) return made;
  return there({"tc", "filter", "add", "dev", n.host_name, "parent", "ffff:", "matchall", "action",
                "police", "rate", n.egress + "bit", "burst", burst(n.egress), "conform-exceed",
                "drop"});
}

result<lxc_lines> nic_lines(const container& c) {
  const bool has_wires_only = std::all_of(c.nics.begin(), c.nics.end(), has_script);
  if (c.nics.empty()) return lxc_lines{{"lxc.net.0.type", "empty"}};
  if (::geteuid() != 0)
    return fail(errc::refused, "network devices need root: this server runs as an ordinary user");
  for (const auto& n : c.nics)
    if (auto there = prepare_vlan(n); !there) return there.error();
  auto hooks = script_lines(c);
  if (!hooks) return hooks;
  lxc_lines all = *std::move(hooks);
  if (has_wires_only) all.emplace_back("lxc.net.0.type", "empty");
  if (has_wires_only && is_application(c.config)) all.emplace_back("lxc.net.0.flags", "up");  // lo
  std::size_t i = 0;
  for (const auto& n : c.nics) {
    if (has_script(n)) continue;
    if (auto free = check_name_is_free(c.uuid, n); !free) return free.error();
    auto begun = n;  // it is held from its first packet on
    begun.host_name = first_name(c.uuid, n);
    if (n.type == "veth")
      if (auto held = hold_filter(c, begun); !held) return held.error();
    for (auto& hook : vlan_hooks(begun)) all.emplace_back("lxc.hook.start-host", std::move(hook));
    const auto add = [&](const char* key, const std::string& value) {
      if (!value.empty()) all.emplace_back("lxc.net." + std::to_string(i) + "." + key, value);
    };
    add("type", n.type);
    add("link", n.link);
    add("name", n.name);
    add("flags", "up");
    add("mtu", n.mtu);
    if (n.type == "macvlan") add("macvlan.mode", "bridge");
    if (n.type == "veth") add("veth.pair", first_name(c.uuid, n));
    add("hwaddr", n.hwaddr);
    if (const auto net = ip_text::parse(n.own))  // liblxc 5.0 miscounts the broadcast address
      add("ipv4.address", n.own + " " + ip_text::text_of({4, net->last, net->last}));
    add("ipv4.gateway", n.gateway);
    lend(c, n);
    ++i;
  }
  return all;
}

status plug(const container& c, const nic& n, pid_t init) {
  const bool is_usual = (n.mtu + n.queue + n.ingress + n.egress + n.filter).empty() &&
                        (n.type != "phys" || n.hwaddr.empty());
  return in_turn(
      {[&] { return prepare_vlan(n); }, [&] { return n.type == "veth" ? hold_filter(c, n) : ok(); },
       [&] { return make(c, n, init); }, [&] { return is_usual ? ok() : tune(c, n, n, init); },
       [&] {
         return run_in(init, {"ip", "link", "set", "dev", n.name, "up"});
       },
       [&] { return has_script(n) ? ok() : give_address(n, init); }});
}

status unplug(const container& c, const nic& n, pid_t init) {
  if (has_script(n)) return unplug_by_script(c, n);
  if (n.type == "veth") {  // one that has gone is nobody else's
    auto gone = is_own_end(c.uuid, n) ? run({"ip", "link", "delete", "dev", n.host_name}) : ok();
    if (gone) end_filter(container_directory(c.data_dir, c.id), n.device);
    return gone;
  }
  if (n.type == "macvlan") return run_in(init, {"ip", "link", "delete", "dev", n.name});
  return take_back(c, n, init);
}

void cut_off(const container& c, const nic& n) {
  if (is_named_by_address(n.host_name)) return;  // another instance may have both by now
  const command_words down{"ip", "link", "set", "dev", n.host_name, "down"};  // quicker than to go
  if (n.type == wire_type)
    (void)run_in(router_of(c.data_dir, n.link), down).ok();
  else if (n.type == routed_type && is_link(n.host_name))
    (void)run(down).ok();
  else if (n.type == "veth" && is_link(n.host_name) && is_surely_own_end(c.uuid, n))
    (void)unplug(c, n, 0).ok();  // liblxc takes only those that it has made
}

nic as_begun(const container& c, nic n) {
  if (n.type == "veth") n.host_name = first_name(c.uuid, n);
  n.queue = n.ingress = n.egress = {};  // filters are there from the beginning
  return n;
}

status tune(const container& c, const nic& was, const nic& n, pid_t init) {
  if (n.type == "veth" && !is_own_end(c.uuid, was))
    return fail(errc::refused, "its end on the server is gone: restart the instance");
  if (n.type == "veth" && (was.host_name != n.host_name || was.filter != n.filter)) {
    auto both = n;  // under either name
    both.filter = named_rules(n.filter, was.host_name) + n.filter;
    if (auto held = hold_filter(c, both); !held) return held;
  }
  if (was.host_name != n.host_name) {
    if (auto named = name_end(c.uuid, was, n); !named) return named;
    if (auto held = hold_filter(c, n); !held) return held;
  }
  auto wanted = usual_sizes(c, n);
  if (!n.mtu.empty()) wanted.mtu = n.mtu;
  if (!n.queue.empty()) wanted.queue = n.queue;
  if (n.type == "phys" && !n.hwaddr.empty()) wanted.hwaddr = n.hwaddr;
  const bool is_any = !(wanted.hwaddr + wanted.mtu + wanted.queue).empty();
  if (auto set = is_any ? run_in(init, resizing(n.name, wanted)) : ok(); !set) return set;
  if (has_script(n)) return hold_to_rates(c, n);
  if (n.type != "veth") return ok();
  if (auto set = run(resizing(n.host_name, wanted)); !set) return set;
  return hold_to_rates(c, n);
}

}  // namespace muster::instances
