#include "actors/drills/sealed_network.hpp"

#include "actors/host/net/netns.hpp"
#include "actors/host/net/programs.hpp"
#include "actors/networks/drivers/dhcp.hpp"
#include "actors/networks/rules/dnsmasq_arguments.hpp"
#include "actors/state/instance_references.hpp"
#include "actors/state/networks/leases.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/box/nic_text.hpp"
#include "schemas/expanded.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/projects.hpp"
#include "storage/data_layout.hpp"

#include <filesystem>

namespace muster::drills {

namespace {

constexpr const char* router_hwaddr = "02:00:00:00:00:01";

/// Returns the NIC's assigned address, or else an address of the subnet.
net::address address_for(const std::string& assigned, const net::prefix& gateway) {
  for (const auto& text : units::words(assigned))
    if (const auto address = net::address::parse(text)) return *address;
  const auto first = gateway.addresses().first.plus(1);
  return first == gateway.host ? first.plus(1) : first;
}

status start_router(const std::string& sandbox, const instances::nic& n,
                    const net::network_config& config) {
  std::error_code failed;
  std::filesystem::create_directories(paths::network(sandbox, n.link), failed);
  const host_net::netns router(instances::router_of(sandbox, n.link));
  MUSTER_TRY(router.create());
  host_net::batch commands;
  commands.add({"link", "set", "dev", "lo", "up"});
  commands.add({"link", "add", "dev", "gw0", "address", router_hwaddr, "up", "type", "bridge"});
  commands.add({"addr", "add", config.ipv4.gateway->text(), "dev", "gw0"});
  if (config.ipv6.gateway && host_net::has_ipv6())
    commands.add({"addr", "add", config.ipv6.gateway->text(), "dev", "gw0", "nodad"});
  MUSTER_TRY(commands.run(router));
  auto arguments = networks::router_dnsmasq_arguments(config);
  arguments.insert(arguments.end(), {"--no-resolv", "--dhcp-host=" + n.hwaddr + "," +
                                                        instances::nic_text::format(n.ipv4)});
  return networks::dhcp_server(sandbox, n.link).reconcile(router, arguments, "");
}

}  // namespace

status seal_network(const state_view& s, const instance& row, instances::container& copy,
                    std::vector<std::string>& remarks) {
  constexpr std::size_t nics_max = 32;
  if (copy.nics.size() > nics_max)
    return fail(errc::busy, "a drill supports at most " + std::to_string(nics_max) + " NICs");
  const auto devices = expand(s, row).devices;
  const auto leases = state::leases_of(s, row);
  unsigned index = 0;
  for (auto& n : copy.nics) {
    const auto& device = devices.at(n.device);
    const auto number = std::to_string(10 + index++);
    const auto on = find_network(s, row.head.project, state::link_of(device));
    auto config = net::parse_network_config(
        on && kind_of_network(on->type).has_dhcp_and_dns ? on->config : string_map{});
    if (!config.ipv4.gateway)
      config.ipv4.gateway =
          net::prefix::parse("198.18." + number + ".1/24");  // reserved for tests by RFC 2544
    config.has_stateful_dhcp6 = false;  // the sealed router has no IPv6 reservations
    config.ipv6.has_dhcp = true;
    if (!config.mtu) config.mtu = 1500;
    instances::nic sealed{n.device,
                          n.name,
                          instances::nic_type::overlay,
                          "sealed" + number,
                          n.hwaddr.empty() ? "02:00:00:00:01:" + number : n.hwaddr,
                          "copy0"};
    sealed.mtu = n.mtu;
    sealed.gate = net::mac_address::parse(router_hwaddr);
    sealed.ipv4 = {address_for(
        leases.contains(n.device) ? leases.at(n.device) : net::nic_address(device, "ipv4.address"),
        *config.ipv4.gateway)};
    const auto fixed6 = net::address::parse(net::nic_address(device, "ipv6.address"));
    sealed.ipv6 = n.ipv6.empty() && fixed6 ? std::vector{*fixed6} : n.ipv6;
    sealed.own = n.type == instances::nic_type::routed || n.type == instances::nic_type::ipvlan
                     ? net::prefix::of(sealed.ipv4.front())
                     : n.own;
    sealed.gateway = n.gateway;
    if ((net::nic_address(device, "ipv4.address") + net::nic_address(device, "ipv6.address"))
            .find(',') != std::string::npos)
      remarks.push_back("without the additional addresses of the NIC " + n.device);
    n = sealed;
    MUSTER_TRY(start_router(copy.data_dir, n, config));
  }
  return ok();
}

status remove_sealed_networks(const std::string& sandbox) {
  std::error_code missing;
  for (const auto& entry :
       std::filesystem::directory_iterator(sandbox + paths::networks, missing)) {
    host_net::netns(instances::router_of(sandbox, entry.path().filename())).remove();
    MUSTER_TRY(networks::dhcp_server(sandbox, entry.path().filename()).remove());
  }
  return ok();
}

}  // namespace muster::drills
