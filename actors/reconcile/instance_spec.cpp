#include "actors/reconcile/instance_spec.hpp"

#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/host/instance_devices/nic_filter.hpp"
#include "actors/host/instance_devices/vlans.hpp"
#include "actors/host/limits/rates.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "actors/reconcile/application_addresses.hpp"
#include "actors/reconcile/passthrough_spec.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "actors/state/networks/leases.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/expanded.hpp"
#include "schemas/net/ports.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/network_local_names.hpp"
#include "schemas/passthrough.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/images/image_files.hpp"

#include <algorithm>
#include <sys/stat.h>
#include <sys/sysmacros.h>

/// What an instance is with its devices on this server.
namespace muster::instances {

namespace {

/// Type and link of a device: of its network, or as it says itself.
nic nic_on(const state_view& state, const string_map& device, member_id self, project_id of) {
  nic n;
  auto kind = value_in(device, "nictype");
  n.link = value_in(device, "parent");
  const auto named = value_in(device, "network");
  const auto row = find_network(state, of, named);
  if (!named.empty() && !row) return {};  // its link is another one's
  if (row) {
    const auto on = kind_of_network(row->type);
    kind = on.nictype;
    const auto part = row->across.parts.find(self);
    n.link = !on.has_parent                    ? local_network_name(*row)
             : part == row->across.parts.end() ? std::string{}
                                               : value_in(part->second.config, "parent");
  }
  if (row && kind_of_network(row->type).is_cluster_wide) n.type = wire_type;
  if (kind == "bridged" || kind == "p2p") n.type = "veth";
  if (kind == "p2p") n.link.clear();  // its other end is the host's
  if (kind == "macvlan") n.type = "macvlan";
  if (kind == "routed") n.type = routed_type;
  if (kind == "physical") n.type = "phys";
  const auto of_network = row ? value_in(row->config, "vlan") : std::string{};
  assign_vlan(n, of_network.empty() ? value_in(device, "vlan") : of_network);
  return n;
}

/// The same at each start: the lower half comes from the instance and the device.
std::string address_for(const std::string& seed) {
  const auto hash = sha256_hex(seed);
  return generated_mac_prefix + hash.substr(0, 2) + ":" + hash.substr(2, 2) + ":" +
         hash.substr(4, 2);
}

/// Other end of an interface for which nobody has chosen one.
std::string host_name_for(const state_view& state, const std::string& uuid, const nic& n) {
  const auto config = state.only<server_config>().value_or(server_config{}).config;
  return generate_host_name(uuid, n, value_in(config, "instances.nic.host_name") == "mac");
}

/// `ip` and liblxc would read a number with leading zeros as octal.
std::string decimal_in(const string_map& config, const char* key) {
  const auto number =
      net::parse_number(value_in(config, key), UINT32_MAX, net::number_syntax::lenient);
  return number ? std::to_string(*number) : std::string{};
}

/// Returns the NIC's fixed IPv6 address, or else the one that it derives from its MAC address. On
/// the overlay, a fixed address counts only if it is a free address of the network's subnet.
std::optional<net::address> ipv6_address_of(const string_map& device, const nic& n,
                                            const std::optional<network>& on) {
  const auto text = value_in(device, "ipv6.address");
  if (text == "none") return std::nullopt;
  const auto fixed = net::address::parse(text);
  if (fixed && n.type != wire_type) return fixed;
  const auto subnet = on ? net::prefix::parse(value_in(on->config, "ipv6.address")) : std::nullopt;
  const auto hwaddr = net::mac_address::parse(n.hwaddr);
  if (!subnet || subnet->host.is_v4() || !hwaddr) return std::nullopt;
  if (fixed && subnet->addresses().contains(*fixed) && *fixed != subnet->host) return fixed;
  return net::eui64(*subnet, *hwaddr);
}

}  // namespace

std::vector<nic> nics_of(const state_view& state, const device_map& devices,
                         const std::string& seed, member_id self, project_id of) {
  std::vector<nic> all;
  for (const auto& [name, device] : devices) {
    if (value_in(device, "type") != "nic") continue;
    auto n = nic_on(state, device, self, of);
    if (n.type.empty() ||
        (n.link.empty() && value_in(device, "nictype") != "p2p" && n.type != routed_type))
      continue;
    n.device = name;
    n.name = value_in(device, "name");
    n.hwaddr = value_in(device, "hwaddr");
    if (n.hwaddr.empty() && n.type != "phys") n.hwaddr = address_for(seed + "/" + name);
    if (n.type == "veth") n.host_name = value_in(device, "host_name");
    if ((n.type == "veth" || n.type == routed_type) && n.host_name.empty())
      n.host_name = host_name_for(state, seed, n);
    if (n.type == wire_type) n.host_name = "c" + sha256_hex(seed + "/" + name).substr(0, 12);
    if (n.type == wire_type)
      if (const auto address =
              ipv6_address_of(device, n, find_network(state, of, value_in(device, "network"))))
        n.ipv6 = address->text();
    n.mtu = decimal_in(device, "mtu");
    if (n.mtu.empty() && n.type == "phys")
      n.mtu = decimal_in(
          find_network(state, of, value_in(device, "network")).value_or(network{}).config, "mtu");
    n.queue = decimal_in(device, "queue.tx.length");
    n.mode = units::is_true(value_in(device, "security.port_isolation")) ? isolated_port
                                                                         : value_in(device, "mode");
    const auto rate = [&device = device](const char* key) {
      const auto own = bit_rate(value_in(device, key));
      const auto bits = own ? own : bit_rate(value_in(device, "limits.max"));
      return bits ? std::to_string(*bits) : std::string{};
    };
    n.ingress = rate("limits.ingress");
    n.egress = rate("limits.egress");
    all.push_back(std::move(n));
  }
  return all;
}

namespace {

/// Further ranges that lead to an interface. @param family ipv4 or ipv6
std::vector<std::string> ranges_behind(const string_map& device, const std::string& family) {
  auto all = units::words(value_in(device, family + ".routes"));
  for (auto& one : units::words(value_in(device, family + ".routes.external")))
    all.push_back(std::move(one));
  return all;
}

/// ACLs on a bridge match by address, so a NIC that has its own must keep to its addresses.
bool has_own_acls(const state_view& state, const string_map& device) {
  return std::any_of(device.begin(), device.end(),
                     [](const auto& item) {
                       return item.first.starts_with("security.acls") && !item.second.empty();
                     }) &&
         state.only<cluster>().value_or(cluster{}).level >= levels::sixth;
}

/// A value that does not parse is left out, so the filter drops its packets.
std::vector<net::prefix> prefixes_of(const string_map& device, const std::string& family,
                                     const std::optional<net::address>& own) {
  std::vector<net::prefix> all;
  if (own) all.push_back(net::prefix::of(*own));
  for (const auto& text : ranges_behind(device, family))
    if (const auto range = net::prefix::parse_route(text)) all.push_back(*range);
  return all;
}

/// Addresses that an interface may send under, and what a filter says of them.
void add_filter(const state_view& state, const instance& row, const string_map& device,
                const string_map& leases, nic& n) {
  if (n.type != "veth") return;
  const auto on = find_network(state, row.head.project, n.link);
  if (on && n.mtu.empty()) {
    n.bridge_mtu = decimal_in(on->config, "bridge.mtu");
    // A tap does not know its former value, so it could not tell that the key was unset.
    if (n.bridge_mtu.empty() && is_machine(row)) n.bridge_mtu = "1500";
  }
  const bool has_acls = on && has_own_acls(state, device);
  const auto is_on = [&](const char* key) {
    return has_acls || units::is_true(value_in(device, key));
  };
  const bool filters_v4 = is_on("security.ipv4_filtering");
  const bool filters_v6 = is_on("security.ipv6_filtering");
  if (!is_on("security.mac_filtering") && !filters_v4 && !filters_v6) return;
  nic_filter filter{net::mac_address::parse(n.hwaddr).value_or(net::mac_address{})};
  const auto fixed = value_in(device, "ipv4.address");
  if (filters_v4)
    filter.v4 = prefixes_of(
        device, "ipv4", net::address::parse(fixed.empty() ? value_in(leases, n.device) : fixed));
  if (filters_v6) filter.v6 = prefixes_of(device, "ipv6", ipv6_address_of(device, n, on));
  filter.is_in_vlan = !n.vlan.empty();
  filter.checks_destination = has_acls;
  if (on)
    if (const auto subnet =
            net::prefix::parse(net::without_leading_zeros(value_in(on->config, "ipv4.address"))))
      filter.broadcast = subnet->addresses().last;
  n.filter = filter_rules(filter);
  const auto in = project_name(state, row.head.project);
  n.filter_label = filter_label(in == default_project ? "" : in, row.name, n.device,
                                sha256_hex(row.uuid + "/" + n.device).substr(0, 32));
}

void add_host_routing(const string_map& device, nic& n) {
  const auto append = [](std::string& list, const std::string& item) {
    if (!item.empty()) list += (list.empty() ? "" : ",") + item;
  };
  for (const auto& [family, tables] : {std::pair{"4", &n.ipv4_tables}, {"6", &n.ipv6_tables}}) {
    const auto prefix = std::string("ipv") + family;
    append(n.host_addresses, value_in(device, prefix + ".host_address"));
    if (value_in(device, prefix + ".gateway") == "none") append(n.without_gateway, family);
    *tables = value_in(device, prefix + ".host_tables");
    if (const auto extra = value_in(device, prefix + ".host_table"); !extra.empty())
      *tables = "254," + extra;  // 254 is the main table
  }
}

/// What a wire needs to know of its network.
void add_way(const state_view& state, const instance& row, const string_map& device,
             const string_map& leases, nic& n) {
  const auto on = find_network(state, row.head.project, value_in(device, "network"));
  if (n.type == routed_type) {
    n.ipv4 = value_in(device, "ipv4.address");
    n.ipv6 = value_in(device, "ipv6.address");
    add_host_routing(device, n);
  }
  if (n.type != wire_type || !on) return;
  n.ipv4 = value_in(leases, n.device);
  n.gate = value_in(on->config, "bridge.hwaddr");
  const auto most = decimal_in(on->config, "bridge.mtu");
  if (n.mtu.empty() || units::number(most).value_or(0) < units::number(n.mtu).value_or(0))
    n.mtu = most;
}

disk node_of(const std::string& name, const string_map& device) {
  const auto set = [&](const char* key, const char* otherwise) {
    const auto value = value_in(device, key);
    return value.empty() ? std::string(otherwise) : value;
  };
  const auto path = set("path", value_in(device, "source").c_str());
  disk d{name, {}, path, set("source", path.c_str())};
  d.is_required = units::flag(set("required", "true")).value_or(true);
  const bool is_block = value_in(device, "type") == "unix-block";
  auto major = set("major", "-1");
  auto minor = set("minor", "-1");
  if (const auto is = device_at(d.host_path, is_block ? S_IFBLK : S_IFCHR);
      is && value_in(device, "major").empty()) {
    major = std::to_string(::major(*is));
    minor = std::to_string(::minor(*is));
  }
  d.node = (is_block ? "b " : "c ") + major + " " + minor + " " + set("mode", "0660") + " " +
           set("uid", "0") + " " + set("gid", "0");
  return d;
}

/// Owner, group and mode of a part of a volume that is made if it is missing. Empty: it is not
/// made.
std::string first_owner_of(const string_map& device) {
  std::string all;
  bool is_wished = false;
  for (const auto& [key, otherwise] :
       {std::pair{"initial.uid", "0"}, {"initial.gid", "0"}, {"initial.mode", "0711"}}) {
    const auto value = value_in(device, key);
    is_wished = is_wished || !value.empty();
    all += (value.empty() ? otherwise : value) + " ";
  }
  return is_wished ? all : std::string{};
}

std::vector<disk> disks_of(const state_view& state, const device_map& devices, const instance& row,
                           const std::string& data_dir) {
  std::vector<disk> all;
  const auto home = home_of(state, row.head.project, "storage.volumes");
  const auto in = state.row<project>({}, {row.head.project.value});
  for (const auto& [name, device] : devices) {
    const auto source = value_in(device, "source");
    if (value_in(device, "type") != "disk" || source.empty()) continue;
    if (value_in(device, "path").empty() && !is_machine(row)) continue;
    const auto is_set = [&device = device](const char* key) {
      return units::is_true(value_in(device, key));
    };
    const auto pool = value_in(device, "pool");
    auto path = value_in(device, "path");
    if (!path.starts_with('/')) path.insert(0, 1, '/');
    disk d{name, {}, path, {}, {}, is_set("readonly"), is_set("recursive")};
    const auto below = in ? state::seen_below(*in, source) : std::nullopt;
    const bool is_bound = in && state::is_restricted(*in);
    d.is_shifted = !pool.empty() || (is_set("shift") && below && !is_bound);
    d.is_required = units::flag(value_in(device, "required")).value_or(true);
    d.propagation = value_in(device, "propagation");
    d.options = value_in(device, "raw.mount.options");
    if (pool.empty() && below) {
      d.host_path = source;
      if (is_bound) d.below = *below;
    }
    if (d.host_path == "tmpfs:") {
      auto first = device;
      first.try_emplace("initial.mode", "1777");
      d.options = first_owner_of(first) +
                  std::to_string(units::bytes(value_in(device, "size")).value_or(0));
    }
    if (const auto v = state::find_volume(state, home, pool, row.owner, source))
      d.directory = paths::volume(data_dir, pool, v->uuid);
    if (const auto part = source.find('/'); !d.directory.empty() && part != source.npos) {
      d.below = d.directory + "/files";
      d.host_path = d.below + source.substr(part);
      d.options = first_owner_of(device);
    }
    all.push_back(std::move(d));
  }
  for (const auto& [name, device] : devices)
    if (value_in(device, "type").starts_with("unix-") && !is_passthrough(device))
      all.push_back(node_of(name, device));
  for (const auto& [name, device] : selected_device_files(state, row, devices, data_dir))
    all.push_back(node_of(name, device));
  // What lies below another comes after it.
  std::stable_sort(all.begin(), all.end(),
                   [](const disk& a, const disk& b) { return a.path < b.path; });
  return all;
}

/// With `nat`, 0.0.0.0 stands for the address that the instance has.
std::string connect_of(const device_map& devices, const string_map& proxy) {
  constexpr std::string_view any = ":0.0.0.0:";
  auto connect = value_in(proxy, "connect");
  const auto at = units::is_true(value_in(proxy, "nat")) ? connect.find(any) : std::string::npos;
  for (const auto& [name, device] : devices)
    if (const auto own = value_in(device, "ipv4.address"); at != std::string::npos && !own.empty())
      return connect.replace(at, any.size(), ":" + own + ":");
  return connect;
}

std::vector<proxy> proxies_of(const device_map& devices) {
  std::vector<proxy> all;
  for (const auto& [name, device] : devices) {
    if (value_in(device, "type") != "proxy") continue;
    const auto set = [&device = device](const char* key) { return value_in(device, key); };
    all.push_back({name, set("listen"), connect_of(devices, device), set("bind"), set("uid"),
                   set("gid"), set("mode"), set("security.uid"), set("security.gid"),
                   units::is_true(set("proxy_protocol")) ? "true" : "",
                   units::is_true(set("nat")) ? "true" : ""});
  }
  return all;
}

/// On the bridges that this cluster has made.
std::vector<reservation> reservations_of(const state_view& state, const device_map& devices,
                                         const instance& row, const std::vector<nic>& nics,
                                         const string_map& leases) {
  std::vector<reservation> all;
  for (const auto& n : nics) {
    const bool is_wire = n.type == wire_type;
    if (n.type != "veth" && !is_wire) continue;
    const auto named = is_wire ? value_in(devices.at(n.device), "network") : n.link;
    const auto on = find_network(state, row.head.project, named);
    if (!on || !kind_of_network(on->type).has_dhcp_and_dns) continue;
    const auto name = state::dns_name_on(state, *on, row);
    const auto mode = value_in(on->config, "dns.mode");
    auto address = value_in(devices.at(n.device), "ipv4.address");
    if (const auto lease = leases.find(n.device); lease != leases.end()) address = lease->second;
    if (address == "none") continue;
    // A filter lets only one address pass, so DHCPv6 must not give another.
    const auto& device = devices.at(n.device);
    const bool is_reserved =
        !value_in(device, "ipv6.address").empty() ||
        (!is_wire && units::is_true(value_in(on->config, "ipv6.dhcp.stateful")) &&
         (units::is_true(value_in(device, "security.ipv6_filtering")) ||
          has_own_acls(state, device)));
    const auto address6 = is_reserved ? ipv6_address_of(device, n, on) : std::nullopt;
    all.push_back({n.link, n.device, n.hwaddr, address, mode == "dynamic" ? "" : name,
                   address6 ? address6->text() : ""});
  }
  return all;
}

/// Of the root disk and the others.
std::vector<disk_bound> bounds_of(const device_map& devices, const container& c) {
  std::vector<disk_bound> all;
  for (const auto& [name, device] : devices) {
    if (value_in(device, "type") != "disk") continue;
    const auto rate = [&device = device](const char* key) {
      const auto own = value_in(device, key);
      return own.empty() ? value_in(device, "limits.max") : own;
    };
    auto path = value_in(device, "path") == "/" ? container_directory(c.data_dir, c.id) : "";
    for (const auto& d : c.disks)
      if (d.device == name) path = d.host_path.empty() ? d.directory : d.host_path;
    all.push_back({path, rate("limits.read"), rate("limits.write")});
  }
  return all;
}

/// A machine's root disk is a file of that size, and no folder that is held to one.
void make_machine(const state_view& state, const instance& row, const device_map& devices,
                  container& c) {
  c.is_machine = true;
  c.generation_id = vms::generation_id_of(row);
  c.has_old_members = state.only<cluster>().value_or(cluster{}).level < levels::sixth;
  c.host_devices = claimed_host_devices(state, row);
  c.disk_size = 0;
  c.bounds.clear();
  const auto home = home_of(state, row.head.project, "storage.volumes");
  for (const auto& [name, device] : devices) {
    c.boot_priorities[name] = value_in(device, "boot.priority");
    if (value_in(device, "type") == "tpm") c.tpm = name;
    if (value_in(device, "type") == "nic") c.nic_models[name] = value_in(device, "io.bus");
    if (value_in(device, "type") != "disk") continue;
    auto& drive = c.drives[name] = device;
    if (const auto v = state::find_volume(state, home, value_in(device, "pool"), row.owner,
                                          value_in(device, "source")))
      drive["content"] = v->content;
  }
}

/// A running guest keeps its MAC addresses, so filters, routes and DHCP must keep them too.
void keep_running_addresses(container& c, device_map& devices) {
  const auto has = vms::running_hardware(c);
  if (!has) return;
  for (const auto& [name, one] : has->devices) {
    const auto device = devices.find(name);
    if (one.kind() != "nic" || device == devices.end() || value_in(device->second, "type") != "nic")
      continue;
    auto next = value_in(device->second, "hwaddr");
    if (next.empty()) next = address_for(c.uuid + "/" + name);
    const auto running = value_in(one.attributes, "hwaddr");
    if (next == running) continue;
    device->second["hwaddr"] = running;
    if (text_rules::lower(next) != text_rules::lower(running))
      c.config[vms::next_hwaddr_key(name)] = next;
  }
}

/// Some of its project that begin with the same layer, the newest first.
std::vector<std::string> related_to(const state_view& state, const image& it) {
  constexpr std::size_t related_max = 8;
  const auto first_layer = [](const image& i) {
    const auto all = value_in(i.properties, "oci.layers");
    return all.substr(0, all.find(','));
  };
  std::vector<std::string> all;
  if (first_layer(it).empty()) return all;
  for (const auto& other : state.all<image>(it.head.project))
    if (other.head.id != it.head.id && first_layer(other) == first_layer(it))
      all.insert(all.begin(), other.fingerprint);
  all.resize(std::min(all.size(), related_max));
  return all;
}

/// In a project whose containers have to be apart from each other.
bool has_own_ids(const state_view& state, const instance& row) {
  const auto found = state.get({table::project, {}, {row.head.project.value}});
  if (!found) return false;
  const auto& config = std::get<project>(*found).config;
  return units::is_true(value_in(config, "restricted")) &&
         value_in(config, "restricted.containers.privilege") == "isolated";
}

}  // namespace

std::string cloud_init_id(const instance& row, const string_map& config,
                          const device_map& devices) {
  auto seed = row.uuid + "/" + row.name;
  for (const auto& [key, value] : config)
    if (key.starts_with("cloud-init.") || (key.starts_with("user.") && key.ends_with("-data")))
      seed += "/" + key + "=" + value;
  for (const auto& [name, device] : devices)
    if (value_in(device, "type") == "nic")
      seed += "/" + name + "=" + value_in(device, "name") + "," + value_in(device, "hwaddr");
  return shaped_as_uuid(sha256_hex(seed));
}

container container_of(const state_view& state, const instance& row, const std::string& data_dir) {
  container c;
  c.data_dir = data_dir;
  c.id = row.head.id;
  if (const auto info = state.only<cluster>()) c.cluster = info->uuid;
  c.uuid = row.uuid;
  c.generation = row.generation;
  c.host_name = row.name;
  c.shown_name = shown_name(project_name(state, row.head.project), row.name);
  c.architecture = row.architecture;
  c.is_ephemeral = row.ephemeral;
  c.image = row.image_fingerprint.empty() ? no_image : row.image_fingerprint;
  if (const auto of = state.referring<image>({table::image, c.image}); !of.empty()) {
    c.image_root_at = of.front().root_at;
    if (row.status == instance_status::creating) c.related_images = related_to(state, of.front());
  }
  c.tree = row.tree;
  auto all = expand(state, row);
  std::erase_if(all.devices, [](const auto& device) {  // their names become those of files
    return !text_rules::check_path_name("device", device.first);
  });
  std::erase_if(all.devices, [](const auto& device) {
    return units::flag(value_in(device.second, "attached")) == false;
  });
  const auto& devices = all.devices;
  c.config = std::move(all.config);
  if (const auto in = state.row<project>({}, {row.head.project.value}))
    if (const auto healing = in->config.find("cluster.healing"); healing != in->config.end())
      c.config.insert(*healing);                                  // the project's default
  if (!is_application(row.config)) c.config.erase("image.type");  // no profile makes it one
  c.config[cloud_init_key] = cloud_init_id(row, c.config, devices);
  if (has_own_ids(state, row)) c.config["security.idmap.isolated"] = "true";
  if (const auto pool = root_pool_of(devices); !pool.empty()) c.pool = pool;
  if (is_shared_pool(state, c.pool)) c.config.try_emplace("cluster.healing", shared_healing);
  for (const auto& [name, device] : devices)
    if (value_in(device, "type") == "disk" && value_in(device, "path") == "/")
      c.disk_size = units::bytes(value_in(device, "size")).value_or(0);
  if (is_machine(row)) keep_running_addresses(c, all.devices);
  c.nics = nics_of(state, devices, row.uuid, row.owner, row.head.project);
  const auto leases = state::leases_of(state, row);
  for (auto& n : c.nics) {
    for (const char* family : {"ipv4", "ipv6"})
      for (const auto& one : ranges_behind(devices.at(n.device), family))
        n.routes += (n.routes.empty() ? "" : ",") + one;
    add_filter(state, row, devices.at(n.device), leases, n);
    add_way(state, row, devices.at(n.device), leases, n);
  }
  c.reservations = reservations_of(state, devices, row, c.nics, leases);
  if (is_application(c.config)) configure_addresses(state, row, devices, c);
  c.disks = disks_of(state, devices, row, data_dir);
  for (auto& d : c.disks)
    if (!d.host_path.empty() && !d.is_shifted && d.node.empty())
      d.owners = value_in(c.config, "raw.idmap");
  c.proxies = proxies_of(devices);
  c.bounds = bounds_of(devices, c);
  if (is_machine(row)) make_machine(state, row, devices, c);
  return c;
}

std::optional<dev_t> device_at(const std::string& path, mode_t kind) {
  struct stat about{};
  const bool is_one = ::stat(path.c_str(), &about) == 0 && (about.st_mode & S_IFMT) == kind;
  return is_one ? std::optional(about.st_rdev) : std::nullopt;
}

std::string shown_name(const std::string& project, const std::string& name) {
  return project == default_project ? name : project + "_" + name;
}

}  // namespace muster::instances
