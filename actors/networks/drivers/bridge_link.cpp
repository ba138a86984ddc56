#include "actors/networks/drivers/bridge_link.hpp"

#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/host/instance_devices/vlans.hpp"
#include "actors/host/net/programs.hpp"
#include "actors/networks/drivers/created_ports.hpp"
#include "actors/networks/drivers/host_settings.hpp"
#include "actors/networks/rules/bridge_rules.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/relations/mac_patterns.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/device_record.hpp"

#include <algorithm>
#include <filesystem>
#include <net/if.h>
#include <sstream>

namespace muster::networks {

namespace {

constexpr unsigned default_bridge_mtu = 1500;

/// Returns a MAC address that is stable across reboots. A bridge without one would take a port's.
std::string default_hwaddr(const network_task& task) {
  const auto& hosts = task.model.hosts;
  const auto self = std::find_if(hosts.begin(), hosts.end(),
                                 [&](const auto& host) { return host.id == task.model.self; });
  const auto hash = sha256_hex(task.cluster + "/" + (self == hosts.end() ? "" : self->name) + "/" +
                               task.model.row.name);
  return fill_mac_pattern(task.model.mac_pattern, hash);
}

std::string port_mark(const std::string& data_dir, const std::string& bridge) {
  return interface_mark(data_dir) + "/" + bridge;
}

std::set<net::interface_name> port_names(const std::string& bridge,
                                         const net::network_config& config) {
  std::set all(config.external_interfaces.begin(), config.external_interfaces.end());
  for (const auto& tunnel : config.tunnels)
    if (const auto name = net::interface_name::parse(bridge + "-" + tunnel.name)) all.insert(*name);
  return all;
}

net::network_config previous_config(const network_task& task) {
  return net::parse_network_config(task.previous ? task.previous->config : string_map{});
}

/// Fails if the interface has this member's cluster address. An interface that becomes a bridge
/// port no longer answers at its own addresses.
status check_not_cluster_link(const network_task& task, const host_net::link& port) {
  const auto addresses = host_net::addresses({});
  MUSTER_TRY(addresses);
  for (const auto& [index, address] : *addresses)
    for (const auto& host : task.model.hosts)
      if (index == port.index && host.id == task.model.self && host.tunnel_address == address.host)
        return fail(errc::refused, "External interface " + in_quotes(port.name) +
                                       " has the cluster address of this member: use another "
                                       "interface, or a network of type macvlan");
  return ok();
}

status join_bridge(const instances::nic& nic, const std::string& bridge) {
  MUSTER_TRY(instances::prepare_vlan(nic));
  MUSTER_TRY(host_net::set_link({}, nic.host_name, {"master", bridge}));
  return instances::configure_bridge_port(nic);
}

/// Leaves the interface down, because the kernel renames only interfaces that are down.
status take_down_and_rename(const std::string& name, const std::string& new_name) {
  MUSTER_TRY(host_net::set_link({}, name, {"down"}));
  return host_net::set_link({}, name, {"name", new_name});
}

}  // namespace

bridge_link::bridge_link(std::string data_dir, std::string name)
    : data_dir_(std::move(data_dir)), name_(std::move(name)) {}

result<std::optional<host_net::link>> bridge_link::find() const {
  auto found = host_net::link_named({}, name_);
  if (found && *found && (*found)->alias != interface_mark(data_dir_))
    return fail(errc::refused, "Network interface " + in_quotes(name_) + " already exists");
  return found;
}

/// Reads the addresses and ports that muster may have added to the bridge. The file that lists them
/// is written before each addition and after each removal, so it never misses one.
bridge_link::additions bridge_link::recorded() const {
  additions added;
  const auto text = storage::read_file(paths::network(data_dir_, name_) + "/added");
  std::istringstream words(text ? *text : std::string{});
  for (std::string word; words >> word;) {
    if (const auto address = net::prefix::parse(word)) added.addresses.insert(*address);
    if (const auto port = net::interface_name::parse(word)) added.ports.insert(*port);
  }
  return added;
}

status bridge_link::record(const additions& added) const {
  if (added == recorded()) return ok();
  std::string text;
  for (const auto& address : added.addresses) text += address.text() + "\n";
  for (const auto& port : added.ports) text += port.text() + "\n";
  const auto directory = paths::network(data_dir_, name_);
  std::error_code failed;
  std::filesystem::create_directories(directory, failed);
  return storage::write_passing_file(directory + "/added", text);
}

std::set<net::prefix> bridge_link::own_addresses() const { return recorded().addresses; }

/// Creates the bridge under a temporary name, sets its ownership alias, and renames it last. After
/// a crash, a bridge with the final name but without the alias would count as foreign.
status bridge_link::create(const network_task& task) const {
  const auto mark = interface_mark(data_dir_);
  const auto unmarked = "mu" + sha256_hex(mark + name_).substr(0, 10);
  host_net::batch commands;
  if (::if_nametoindex(unmarked.c_str()) != 0) commands.add({"link", "del", "dev", unmarked});
  commands.add({"link", "add", "dev", unmarked, "address", default_hwaddr(task), "type", "bridge"});
  // A bridge follows the smallest MTU of its ports until its own MTU has been changed once, so the
  // MTU is changed here and then changed back.
  commands.add({"link", "set", "dev", unmarked, "alias", mark, "mtu",
                std::to_string(default_bridge_mtu + 1)});
  commands.add({"link", "set", "dev", unmarked, "mtu", std::to_string(default_bridge_mtu)});
  commands.add({"link", "set", "dev", unmarked, "name", name_});
  return commands.run({});
}

/// Sets the bridge's MTU, IPv6 settings, netfilter flags and MAC address, and brings it up. The
/// host must not take an address from an instance's router advertisements.
status bridge_link::set_properties(const network_task& task, const host_net::link& bridge) const {
  const auto& config = task.model.config;
  const auto mtu = config.mtu.value_or(default_bridge_mtu);
  if (mtu != bridge.mtu) MUSTER_TRY(host_net::set_link({}, name_, {"mtu", std::to_string(mtu)}));
  constexpr unsigned ipv6_mtu_min = 1280;  // below this MTU, an interface has no IPv6 sysctls
  if (host_net::has_ipv6() && mtu >= ipv6_mtu_min)
    for (const auto& [key, value] : {std::pair{"/accept_ra", "0"}, std::pair{"/autoconf", "0"},
                                     std::pair{"/disable_ipv6", config.ipv6.gateway ? "0" : "1"}})
      MUSTER_TRY(host_net::set_sysctl({}, "ipv6/conf/" + name_ + key, value));
  host_net::batch commands;
  const auto set = [&](host_net::arguments what) {
    what.insert(what.begin(), {"link", "set", "dev", name_});
    commands.add(what);
  };
  if (const bool filters = has_acls(task.model); filters != bridge.passes_bridged_to_firewall) {
    MUSTER_TRY(filters ? load_bridge_netfilter() : ok());
    set({"type", "bridge", "nf_call_iptables", filters ? "1" : "0", "nf_call_ip6tables",
         filters ? "1" : "0"});
  }
  // A bridge that muster's first release created keeps its existing MAC address until
  // `bridge.hwaddr` is configured.
  const bool needs_default =
      previous_config(task).hwaddr || (task.previous && task.previous->name != name_);
  const auto hwaddr = config.hwaddr   ? config.hwaddr
                      : needs_default ? net::mac_address::parse(default_hwaddr(task))
                                      : bridge.hwaddr;
  if (hwaddr != bridge.hwaddr) set({"address", hwaddr->text()});
  if (!config.snoops_multicast || !previous_config(task).snoops_multicast)
    set({"type", "bridge", "mcast_snooping", config.snoops_multicast ? "1" : "0"});
  if (!bridge.is_up) set({"up"});
  return commands.run({});
}

status bridge_link::set_ports(const network_task& task, const host_net::link& bridge,
                              const additions& added) const {
  const auto wanted = port_names(name_, task.model.config);
  const auto defined = defined_ports(name_, task.model.config);
  MUSTER_TRY(defined);
  // Former ports are deleted first, because a new port may need their VLAN or tunnel id.
  for (const bool is_defined : {false, true})
    for (const auto& name : added.ports)
      if (defined->contains(name) == is_defined)
        MUSTER_TRY(reconcile_created_port(port_mark(data_dir_, name_), name, *defined));
  host_net::batch commands;
  for (const auto& name : added.ports) {
    const auto port = host_net::link_named({}, name.text());
    MUSTER_TRY(port);
    const bool is_wanted = wanted.contains(name);
    const bool is_port = *port && (*port)->master == bridge.index;
    if (is_wanted && !*port)
      return fail(errc::refused, "External interface " + in_quotes(name.text()) + " not found");
    if (is_port && !is_wanted) commands.add({"link", "set", "dev", name.text(), "nomaster"});
    if (is_port || !is_wanted) continue;
    MUSTER_TRY(check_not_cluster_link(task, **port));
    commands.add({"link", "set", "dev", name.text(), "master", name_, "up"});
  }
  return commands.run({});
}

status bridge_link::set_addresses(const network_task& task, const host_net::link& bridge,
                                  const additions& added, std::string& missing) const {
  const auto all = host_net::addresses({});
  MUSTER_TRY(all);
  const auto& config = task.model.config;
  host_net::batch commands;
  host_net::batch new_addresses;
  for (const auto& address : added.addresses) {
    const bool is_wanted = config.family(address.host.family).gateway == address;
    const bool is_there = std::any_of(all->begin(), all->end(), [&](const auto& one) {
      return one.link_index == bridge.index && one.value == address;
    });
    if (is_there && !is_wanted) commands.add({"addr", "del", address.text(), "dev", name_});
    if (is_there || !is_wanted) continue;
    host_net::arguments add{"addr", "add", address.text(), "dev", name_};
    // Skip duplicate address detection, which gets no answer on a bridge without ports.
    if (!address.host.is_v4()) add.emplace_back("nodad");
    new_addresses.add(add);
    if (missing.empty()) missing = "its address " + address.text() + " was missing";
  }
  auto removed = commands.run({});
  return removed ? new_addresses.run({}) : removed;
}

/// Reattaches running instances, which lose their ports when the bridge is deleted.
status bridge_link::reconnect_instances() const {
  status all = ok();
  std::error_code none;
  for (const auto& entry :
       std::filesystem::directory_iterator(data_dir_ + paths::containers, none)) {
    const auto devices =
        instances::load_device_record(entry.path().string() + instances::devices_name);
    const auto identity = instances::load_container_identity(entry.path());
    if (!devices || !identity) continue;
    for (const auto& nic : devices->has.nics) {
      if (nic.link != name_ || ::if_nametoindex(nic.host_name.c_str()) == 0 ||
          !instances::owns_host_interface(identity->instance, nic))
        continue;
      if (const auto joined = join_bridge(nic, name_); !joined) all = joined;
    }
  }
  return all;
}

status bridge_link::reconcile(const network_task& task, std::string& missing) const {
  auto bridge = find();
  const bool is_new = bridge && !*bridge;
  if (is_new) {
    missing = "the bridge was missing";
    MUSTER_TRY(create(task));
    bridge = find();
  }
  MUSTER_TRY(bridge);
  if (!*bridge) return fail(errc::refused, "The bridge " + name_ + " was deleted meanwhile");
  if (!is_new && !(*bridge)->is_up) missing = "the bridge was down";
  const auto additions_of = [this](const net::network_config& config, additions to) {
    for (const auto* one : {&config.ipv4, &config.ipv6})
      if (one->gateway) to.addresses.insert(*one->gateway);
    to.ports.merge(port_names(name_, config));
    return to;
  };
  const auto added =
      additions_of(task.model.config, additions_of(previous_config(task), recorded()));
  MUSTER_TRY(record(added));
  MUSTER_TRY(set_properties(task, **bridge));
  MUSTER_TRY(set_addresses(task, **bridge, added, missing));
  if (is_new) MUSTER_TRY(reconnect_instances());
  MUSTER_TRY(set_ports(task, **bridge, added));
  return record(additions_of(task.model.config, {}));
}

status bridge_link::rename_to(const bridge_link& next) const {
  const auto bridge = find();
  if (!bridge || !*bridge) return ok();  // this member has no bridge to rename
  const auto renamed = take_down_and_rename(name_, next.name_);
  if (renamed) return next.record(recorded());
  MUSTER_TRY(host_net::set_link({}, name_, {"up"}));
  return fail(errc::refused, "failed to rename the bridge " + name_ + " (" +
                                 renamed.error().detail + "): choose another name");
}

status bridge_link::remove() const {
  const auto added = recorded();
  for (const auto& port : added.ports)
    MUSTER_TRY(reconcile_created_port(port_mark(data_dir_, name_), port, {}));
  const auto bridge = host_net::link_named({}, name_);
  MUSTER_TRY(bridge);
  if (!*bridge || (*bridge)->alias != interface_mark(data_dir_)) return ok();
  return host_net::delete_link({}, name_);
}

}  // namespace muster::networks
