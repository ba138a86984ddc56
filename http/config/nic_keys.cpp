#include "http/config/nic_keys.hpp"

#include "actors/host/instance_devices/host_interface.hpp"
#include "actors/host/limits/rates.hpp"
#include "actors/networks/drivers/network_keys.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/keys/vm_device_models.hpp"
#include "schemas/net/address.hpp"
#include "schemas/net/names.hpp"
#include "schemas/net/ports.hpp"

#include <algorithm>

namespace muster::http {

namespace {

bool is_interface_name(std::string_view v) { return net::interface_name::parse(v).has_value(); }

/// Validates the name of a new interface. "lo" is refused, because every network namespace already
/// has that interface.
bool is_new_interface(std::string_view v) { return v != "lo" && is_interface_name(v); }

/// Validates the name of a host-side interface. Names of the form that the server generates are
/// refused, because the server recognizes such interfaces as its own by the name alone.
bool is_host_interface_name(std::string_view v) {
  return is_new_interface(v) && !instances::is_generated_name(std::string(v));
}

bool is_nic_model(std::string_view v) { return find_model(vm_nic_models, v) != nullptr; }
bool is_bit_rate(std::string_view v) { return instances::bit_rate(v).has_value(); }

/// Validates a list of addresses with optional prefix lengths. Routed and ipvlan NICs can have
/// several.
template <int Family>
bool is_address_list(std::string_view v) {
  const auto all = units::words(std::string(v));
  return v == "none" || (!all.empty() && v.size() <= 1024 &&
                         std::all_of(all.begin(), all.end(), [](const std::string& one) {
                           const auto at = net::prefix::parse_route(one);
                           return at && at->host.family == Family && at->length != 0;
                         }));
}
constexpr auto is_address4 = is_address_list<4>;
constexpr auto is_address6 = is_address_list<6>;

/// Validates a list of subnets. The whole address space is refused: it would replace the host's
/// default route.
template <int Family>
bool is_ranges(std::string_view v) {
  const auto all = units::words(std::string(v));
  return v.size() <= 1024 && std::all_of(all.begin(), all.end(), [](const std::string& one) {
           const auto at = net::prefix::parse_route(one);
           return at && at->host.family == Family && at->length != 0 && *at == at->subnet();
         });
}
constexpr auto is_ranges4 = is_ranges<4>;
constexpr auto is_ranges6 = is_ranges<6>;

template <int Family>
bool is_nic_gateway(std::string_view v) {
  const auto address = net::address::parse(v);
  return v == "auto" || v == "none" || (address && address->family == Family);
}
bool is_qdisc(std::string_view v) {
  return values::is_one_of(v, {"codel", "fq", "fq_codel", "pfifo", "pfifo_fast", "sfq"});
}
bool is_qdisc_attachment(std::string_view v) { return v == "queue" || v == "root"; }
bool is_packet_priority(std::string_view v) { return units::number(v, UINT32_MAX).has_value(); }
bool is_untagged_vlan(std::string_view v) {
  return v == "none" || networks::network_values::is_vlan(v);
}
bool are_vlan_ranges(std::string_view v) {
  const auto all = net::parse_ports(v);
  return v.size() <= 1024 && all && std::ranges::all_of(*all, [](const net::port_range& one) {
           return one.first >= 1 && one.last <= 4094;
         });
}
bool is_nic_mode(std::string_view v) {
  return values::is_one_of(v, {"bridge", "vepa", "private", "passthru", "l2", "l3s"});
}
/// Refuses 255, the kernel's table of local addresses.
bool is_routing_table(std::string_view v) {
  const auto id = units::number(v, UINT32_MAX).value_or(0);
  return id != 0 && id != 255;
}
bool are_routing_tables(std::string_view v) {
  const auto all = units::words(std::string(v));
  return !all.empty() && all.size() <= 16 && std::ranges::all_of(all, is_routing_table);
}
bool is_nic_type(std::string_view v) {
  return v == "bridged" || v == "macvlan" || v == "ipvlan" || v == "physical" || v == "p2p" ||
         v == "routed";
}

/// Validates the number of a NIC's addresses. A routed NIC must name its addresses, because none
/// are assigned to it; other NICs have at most one address per family.
status check_addresses_of(const string_map& device, const std::string& kind) {
  const bool is_routed = kind == "routed";
  for (const std::string key : {"ipv4.host_table", "ipv6.host_table"})
    if (!value_in(device, key).empty() && !value_in(device, key + "s").empty())
      return fail(errc::bad_request, "Set either " + key + " or " + key + "s");
  bool has_any = false;
  for (const std::string key : {"ipv4.address", "ipv6.address"}) {
    const auto value = value_in(device, key);
    has_any = has_any || (!value.empty() && value != "none");
    if (!is_routed && kind != "ipvlan" && value.find(',') != std::string::npos)
      return fail(
          errc::bad_request,
          "Only a NIC of type routed or ipvlan can have several addresses in \"" + key + "\"");
    if ((is_routed || kind == "ipvlan") && value == "none")
      return fail(errc::bad_request, "Leave out \"" + key + "\" if the NIC has no such address");
  }
  return has_any || !is_routed
             ? ok()
             : status(fail(errc::bad_request,
                           "A NIC of type routed needs \"ipv4.address\" or \"ipv6.address\""));
}

status check_nic_bursts(const string_map& device) {
  // tc stores a bucket as a time and as bytes, each in 32 bits.
  constexpr std::uint64_t bucket_seconds_max = 240;
  constexpr std::uint64_t bucket_bits_max = 16'000'000'000;
  for (const std::string direction : {"ingress", "egress"}) {
    const auto key = "limits." + direction;
    const auto rate = instances::nic_limit(device, direction, "");
    const auto burst = instances::nic_limit(device, direction, ".burst");
    const auto bucket = instances::nic_limit(device, direction, ".bucket");
    if (!burst && !bucket) continue;
    if (!rate || !bucket)
      return fail(errc::bad_request, "A burst needs both " + key + " and " + key + ".bucket");
    if (burst && *burst <= *rate)
      return fail(errc::bad_request, key + ".burst must be higher than " + key);
    if (*bucket > bucket_bits_max || *bucket / bucket_seconds_max > *rate)
      return fail(errc::bad_request,
                  key + ".bucket can hold at most 16Gbit, and 240 seconds of " + key);
  }
  return ok();
}

constexpr value_kind bit_amount{"string", is_bit_rate};

using namespace key_columns;
constexpr config_key nic_table[] = {
    {"attached", values::flag, acts, harmless, allowed,
     "Whether the instance has the NIC; false unplugs the NIC, and keeps the device", "true"},
    {"boot.priority", values::count, start, harmless, allowed,
     "Order in which virtual machines boot from networks, highest first"},
    {"connected", values::flag, acts, harmless, allowed, "Whether the NIC has a carrier", "true"},
    {"gvrp", values::flag, acts, harmless, guarded,
     "Whether the VLAN is registered with the switch by GVRP", "false"},
    {"host_name",
     {"string", is_host_interface_name},
     acts,
     harmless,
     guarded,
     "Name of the host-side interface"},
    {"hwaddr", values::mac, acts, harmless, allowed, "MAC address"},
    {"io.bus",
     {"string", is_nic_model},
     start,
     harmless,
     allowed,
     "Model of the NIC in virtual machines: virtio, usb, e1000, e1000e, pcnet, rtl8139 or vmxnet3. "
     "Unset: by hardware.devices"},
    {"ipv4.address",
     {"string", is_address4},
     acts,
     harmless,
     allowed,
     "Static address in the network, assigned by DHCP; none: no address. Application containers "
     "and ipvlan mode l2 also take CIDR notation"},
    {"ipv4.address.external", networks::network_values::address4, acts, harmless, guarded,
     "Source address on the uplink of an ovn network: the listen address of one of its forwards"},
    {"ipv4.gateway",
     {"string", is_nic_gateway<4>},
     acts,
     harmless,
     allowed,
     "Default route in a container: auto or none on a routed or ipvlan NIC; an address or none in "
     "ipvlan mode l2 and in application containers",
     "auto"},
    {"ipv4.host_address", networks::network_values::address4, acts, harmless, guarded,
     "Gateway address of a routed NIC on the host", "169.254.0.1"},
    {"ipv4.host_table",
     {"integer", is_routing_table},
     acts,
     harmless,
     guarded,
     "Routing table that gets the routes to a routed or ipvlan NIC, in addition to the main table"},
    {"ipv4.host_tables",
     {"string", are_routing_tables},
     acts,
     harmless,
     guarded,
     "Up to 16 routing tables that get the routes to a routed NIC",
     "254"},
    {"ipv4.neighbor_probe", values::flag, acts, harmless, guarded,
     "Whether a routed NIC fails to start if its address is in use on the parent's network",
     "true"},
    {"ipv4.routes",
     {"string", is_ranges4},
     acts,
     harmless,
     guarded,
     "Additional subnets routed to the NIC, comma-separated: 198.51.100.0/24"},
    {"ipv4.routes.external",
     {"string", is_ranges4},
     acts,
     harmless,
     guarded,
     "Additional IPv4 subnets routed to the NIC from outside, and announced by BGP"},
    {"ipv6.address",
     {"string", is_address6},
     acts,
     harmless,
     allowed,
     "Static address, on a network of type ovn or a bridge with stateful DHCPv6"},
    {"ipv6.address.external", networks::network_values::address6, acts, harmless, guarded,
     "Source address on the uplink of an ovn network: the listen address of one of its forwards"},
    {"ipv6.gateway",
     {"string", is_nic_gateway<6>},
     acts,
     harmless,
     allowed,
     "Default route in a container: auto or none on a routed or ipvlan NIC; an address or none in "
     "ipvlan mode l2 and in application containers",
     "auto"},
    {"ipv6.host_address", networks::network_values::address6, acts, harmless, guarded,
     "Gateway address of a routed NIC on the host", "fe80::1"},
    {"ipv6.host_table",
     {"integer", is_routing_table},
     acts,
     harmless,
     guarded,
     "Routing table that gets the routes to a routed or ipvlan NIC, in addition to the main table"},
    {"ipv6.host_tables",
     {"string", are_routing_tables},
     acts,
     harmless,
     guarded,
     "Up to 16 routing tables that get the routes to a routed NIC",
     "254"},
    {"ipv6.neighbor_probe", values::flag, acts, harmless, guarded,
     "Whether a routed NIC fails to start if its address is in use on the parent's network",
     "true"},
    {"ipv6.routes",
     {"string", is_ranges6},
     acts,
     harmless,
     guarded,
     "Additional subnets routed to the NIC, comma-separated"},
    {"ipv6.routes.external",
     {"string", is_ranges6},
     acts,
     harmless,
     guarded,
     "Additional IPv6 subnets routed to the NIC from outside, and announced by BGP"},
    {"limits.egress",
     {"string", is_bit_rate},
     acts,
     harmless,
     allowed,
     "Rate limit for outgoing traffic: 100Mbit"},
    {"limits.egress.bucket", bit_amount, acts, harmless, allowed,
     "Bits by which outgoing traffic may exceed its rate limit"},
    {"limits.egress.burst", bit_amount, acts, harmless, allowed,
     "Rate at which outgoing traffic may use its bucket"},
    {"limits.ingress",
     {"string", is_bit_rate},
     acts,
     harmless,
     allowed,
     "Rate limit for incoming traffic"},
    {"limits.ingress.bucket", bit_amount, acts, harmless, allowed,
     "Bits by which incoming traffic may exceed its rate limit"},
    {"limits.ingress.burst", bit_amount, acts, harmless, allowed,
     "Rate at which incoming traffic may use its bucket"},
    {"limits.max",
     {"string", is_bit_rate},
     acts,
     harmless,
     allowed,
     "Rate limit for both incoming and outgoing traffic"},
    {"limits.max.bucket", bit_amount, acts, harmless, allowed,
     "Bits by which the traffic in each direction may exceed its rate limit"},
    {"limits.max.burst", bit_amount, acts, harmless, allowed,
     "Rate at which the traffic in each direction may use its bucket"},
    {"limits.priority",
     {"integer", is_packet_priority},
     acts,
     harmless,
     guarded,
     "Priority of outgoing packets in the host's queuing disciplines"},
    {"mode",
     {"string", is_nic_mode},
     acts,
     harmless,
     guarded,
     "Mode of a macvlan NIC: bridge, vepa, private or passthru. Of an ipvlan NIC: l3s or l2. The "
     "first is the default"},
    {"mtu", values::mtu, acts, harmless, allowed, "MTU"},
    {"name",
     {"string", is_new_interface},
     acts,
     harmless,
     allowed,
     "Name of the interface inside the instance"},
    {"nested", values::any, acts, harmless, allowed,
     "Name of another ovn NIC of the instance, which carries this NIC's frames with the tag in "
     "vlan"},
    {"network",
     {"string", is_interface_name},
     acts,
     harmless,
     allowed,
     "Managed network that the NIC is connected to"},
    {"nictype",
     {"string", is_nic_type},
     acts,
     harmless,
     guarded,
     "bridged, macvlan, ipvlan, physical, p2p or routed, if no network is named"},
    {"parent",
     {"string", is_interface_name},
     acts,
     harmless,
     guarded,
     "Parent interface on the host"},
    {"queue.discipline",
     {"string", is_qdisc},
     acts,
     harmless,
     allowed,
     "Queuing discipline of the host-side interface: codel, fq, fq_codel, pfifo, pfifo_fast or "
     "sfq"},
    {"queue.discipline.attach",
     {"string", is_qdisc_attachment},
     acts,
     harmless,
     allowed,
     "Where a virtual machine has its queuing discipline: at each queue, or at the root",
     "queue"},
    {"queue.tx.length", values::count, acts, harmless, allowed, "Length of the transmit queue"},
    {"security.acls", values::any, acts, harmless, allowed,
     "ACLs that apply to the NIC; in a restricted project, they turn on MAC and IP filtering on a "
     "bridge"},
    {"security.acls.default.egress.action", networks::network_values::verdict, acts, harmless,
     allowed, "Action for egress traffic that no rule matches"},
    {"security.acls.default.ingress.action", networks::network_values::verdict, acts, harmless,
     allowed, "Action for ingress traffic that no rule matches"},
    {"security.acls.default.egress.logged", values::flag, acts, harmless, allowed,
     "Whether egress traffic that no rule matches is logged"},
    {"security.acls.default.ingress.logged", values::flag, acts, harmless, allowed,
     "Whether ingress traffic that no rule matches is logged"},
    {"security.ipv4_filtering", values::flag, acts, harmless, allowed,
     "Whether to prevent the instance from spoofing IPv4 addresses, on a bridge", "false"},
    {"security.ipv6_filtering", values::flag, acts, harmless, allowed,
     "Whether to prevent the instance from spoofing IPv6 addresses, on a bridge", "false"},
    {"security.mac_filtering", values::flag, acts, harmless, allowed,
     "Whether to prevent the instance from spoofing MAC addresses, on a bridge", "false"},
    {"security.port_isolation", values::flag, acts, harmless, allowed,
     "Whether the NIC is kept from other isolated NICs of its bridge", "false"},
    {"vrf",
     {"string", is_interface_name},
     acts,
     harmless,
     guarded,
     "VRF of the host that gets the host-side interface and the routes of a routed NIC"},
    {"vlan.tagged",
     {"string", are_vlan_ranges},
     acts,
     harmless,
     guarded,
     "Tagged VLANs of a bridged NIC: 10,20-29"},
    {"vlan",
     {"integer", is_untagged_vlan},
     acts,
     harmless,
     guarded,
     "VLAN ID of the NIC on its bridge or parent, 1 to 4094; none on a bridge drops untagged "
     "frames"}};

}  // namespace

std::vector<config_key> nic_keys() { return {std::begin(nic_table), std::end(nic_table)}; }

status check_nic(const string_map& device) {
  const auto kind = value_in(device, "nictype");
  if (value_in(device, "network").empty() == kind.empty())
    return fail(errc::bad_request, "exactly one of \"network\" and \"nictype\" is needed");
  MUSTER_TRY(check_addresses_of(device, kind));
  MUSTER_TRY(check_nic_bursts(device));
  const auto has = [&](const char* key) { return !value_in(device, key).empty(); };
  if (has("queue.discipline.attach") && !has("queue.discipline"))
    return fail(errc::bad_request, "queue.discipline.attach needs queue.discipline");
  if (value_in(device, "queue.discipline.attach") == "queue" &&
      (has("limits.ingress") || has("limits.max")))
    return fail(
        errc::bad_request,
        "A rate limit needs one queuing discipline for all queues: unset queue.discipline.attach");
  if (units::is_true(value_in(device, "gvrp")) && !has("vlan"))
    return fail(errc::bad_request, "GVRP registers a VLAN: set vlan together with gvrp");
  for (const char* key : {"security.ipv4_filtering", "security.ipv6_filtering"})
    if (has("vlan.tagged") && units::is_true(value_in(device, key)))
      return fail(errc::bad_request,
                  in_quotes(key) + " cannot filter tagged frames: use one NIC for each VLAN");
  if (!kind.empty() && kind != "p2p" && kind != "routed" && value_in(device, "parent").empty())
    return fail(errc::bad_request, "\"parent\" is needed");
  return ok();
}

}  // namespace muster::http
