#include "actors/networks/rules/dnsmasq_arguments.hpp"

#include "actors/networks/rules/overlay_addresses.hpp"
#include "schemas/basic/text_rules.hpp"

namespace muster::networks {

namespace {

using argument_list = std::vector<std::string>;

/// Adds a DHCP option unless `values` is empty. The option is always sent, because many clients do
/// not ask for it.
void add_option(argument_list& to, const std::string& option, const std::string& values) {
  if (!values.empty()) to.push_back("--dhcp-option-force=" + option + values);
}

std::string name_servers_of(const net::network_config& config, int family) {
  std::string servers;
  for (const auto& server : config.name_servers)
    if (server.family == family)
      servers += "," + (server.is_v4() ? server.text() : "[" + server.text() + "]");
  return servers;
}

/// Announces `dns.nameservers`. If the list has no server of this family, none is announced.
void add_name_servers(argument_list& to, const net::network_config& config, int family) {
  if (config.name_servers.empty()) return;
  to.push_back(std::string("--dhcp-option-force=") + (family == 4 ? "6" : "option6:dns-server") +
               name_servers_of(config, family));
}

void add_dhcp4_options(argument_list& to, const net::network_config& config) {
  if (!config.announces_gateway) to.emplace_back("--dhcp-option=3");
  add_option(to, "3", config.dhcp_gateway ? "," + config.dhcp_gateway->text() : "");
  std::string domains;
  for (const auto& domain : config.search_domains) domains += "," + domain.text();
  add_option(to, "119", domains);
  std::string routes;
  if (config.ipv4.is_l3_only) {
    add_option(to, "1", ",255.255.255.255");
    // A client that gets classless routes ignores the router option.
    const auto gateway = config.dhcp_gateway.value_or(config.ipv4.gateway->host).text();
    routes = "," + gateway + "/32,0.0.0.0," +
             (config.announces_gateway ? "0.0.0.0/0" : config.ipv4.gateway->subnet().text()) + "," +
             gateway;
  }
  for (const auto& [destination, gateway] : config.dhcp_routes)
    routes += "," + destination.text() + "," + gateway.text();
  add_option(to, "121", routes);
  add_name_servers(to, config, 4);
}

/// Adds the IPv6 arguments of a bridge's dnsmasq. Instances derive their addresses from router
/// advertisements, unless DHCPv6 is stateful.
void add_bridge_ipv6(argument_list& to, const net::interface_name& bridge,
                     const net::network_config& config) {
  const auto& gateway = *config.ipv6.gateway;
  if (config.advertises_router) to.emplace_back("--enable-ra");
  const auto length = "," + std::to_string(gateway.length);
  if (config.ipv6.has_dhcp && config.has_stateful_dhcp6) {
    auto ranges = config.dhcp6_ranges;
    if (ranges.empty())
      ranges.push_back({gateway.addresses().first.plus(2), gateway.addresses().last});
    for (const auto& [first, last] : ranges)
      to.push_back("--dhcp-range=" + first.text() + "," + last.text() + length + "," +
                   config.dhcp6_expiry.text());
  } else if (config.advertises_router) {
    to.push_back("--dhcp-range=::,constructor:" + bridge.text() +
                 (config.ipv6.has_dhcp ? ",ra-stateless,ra-names" : ",ra-only"));
  } else if (config.ipv6.has_dhcp) {
    to.push_back("--dhcp-range=" + gateway.subnet().host.text() + ",static" + length);
  }
  add_name_servers(to, config, 6);
}

}  // namespace

argument_list bridge_dnsmasq_arguments(const net::interface_name& bridge,
                                       const net::network_config& config) {
  argument_list all;
  if (config.ipv4.gateway && config.ipv4.has_dhcp) {
    auto ranges = config.dhcp_ranges;
    if (ranges.empty()) ranges.push_back(net::default_dhcp_range(*config.ipv4.gateway));
    for (const auto& [first, last] : ranges)
      all.push_back("--dhcp-range=" + first.text() + "," + last.text() + "," +
                    config.dhcp_expiry.text());
    if (config.mtu) add_option(all, "26", "," + std::to_string(*config.mtu));
    add_dhcp4_options(all, config);
  }
  if (config.ipv6.gateway) add_bridge_ipv6(all, bridge, config);
  if (all.empty() && (config.subnets().empty() || config.names == net::dns_mode::none)) return all;
  all.push_back("--interface=" + bridge.text());
  if (config.serves_hosts_file) all.emplace_back("--addn-hosts=/etc/hosts");
  const auto& domain = config.domain.text();
  if (config.names == net::dns_mode::none)  // hides the names as `router_dnsmasq_arguments` does
    all.insert(all.end(), {"--dhcp-fqdn", "--domain=invalid", "--dhcp-option=15"});
  else
    all.insert(all.end(), {"--domain=" + domain, "--local=/" + domain + "/",
                           "--interface-name=_gateway." + domain + "," + bridge.text()});
  return all;
}

/// Returns the arguments of an overlay router's dnsmasq. All traffic is routed, so the IPv6 prefix
/// is announced as off-link.
argument_list router_dnsmasq_arguments(const net::network_config& config) {
  argument_list all{"--interface=g*", "--interface=c*", "--bridge-interface=gw0,c*"};
  const auto mtu = std::to_string(config.mtu.value_or(default_overlay_mtu));
  if (const auto& gateway = config.ipv4.gateway; gateway && config.ipv4.has_dhcp) {
    all.push_back("--dhcp-range=" + gateway->subnet().host.text() + ",static," +
                  gateway->netmask().text() + "," + config.dhcp_expiry.text());
    add_option(all, "26", "," + mtu);
    add_dhcp4_options(all, config);
  }
  if (const auto& gateway = config.ipv6.gateway; gateway && config.ipv6.has_dhcp) {
    if (!config.advertises_router)
      all.push_back("--dhcp-range=" + gateway->subnet().host.text() + ",static,64");
    else
      all.insert(all.end(),
                 {"--enable-ra",
                  "--dhcp-range=" + gateway->subnet().host.text() +
                      (config.has_stateful_dhcp6 ? ",static" : ",ra-stateless") + ",off-link,64",
                  "--ra-param=gw0,mtu:" + mtu + ",60"});
    add_name_servers(all, config, 6);
    if (config.name_servers.empty())
      all.push_back("--dhcp-option=option6:dns-server,[" + gateway->host.text() + "]");
  }
  const auto& domain = config.domain.text();
  // dnsmasq always resolves the names of its leases. With dns.mode=none, the names are hidden in
  // the reserved domain "invalid".
  if (config.names == net::dns_mode::none)
    all.insert(all.end(), {"--dhcp-fqdn", "--domain=invalid", "--dhcp-option=15," + domain});
  else
    all.push_back("--domain=" + domain);
  all.insert(all.end(),
             {"--local=/" + domain + "/", "--domain-needed", "--bogus-priv", "--expand-hosts"});
  return all;
}

std::string overlay_names(const network_model& model) {
  std::string lines = "\n";
  if (model.config.names == net::dns_mode::none) return lines;
  for (const auto* one : {&model.config.ipv4, &model.config.ipv6})
    if (one->gateway) lines += one->gateway->host.text() + " _gateway\n";
  for (const auto& port : model.ports)
    for (const auto& address : port.addresses)
      if (port.name) lines += address.text() + " " + port.name->text() + "\n";
  std::set<std::string> of_instances;
  for (const auto& port : model.ports)
    if (port.name) of_instances.insert(text_rules::lower(port.name->text()));
  for (const auto& [name, address] : model.application_names)
    if (!of_instances.contains(text_rules::lower(name.text())))
      lines += address.text() + " " + name.text() + "\n";
  return lines;
}

argument_list uplink_dnsmasq_arguments(const network_model& model) {
  argument_list all{"--no-resolv"};
  for (const auto& server : model.uplink->config.name_servers)
    all.push_back("--server=" + server.text() +
                  (server.is_v4() ? "" : "@" + resolver_address6(model.self).text()));
  return all;
}

}  // namespace muster::networks
