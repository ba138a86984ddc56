#include "actors/networks/rules/keepalived_config.hpp"

#include <algorithm>
#include <sstream>

namespace muster::networks {

namespace {

std::string address_block(const char* keyword, const std::vector<net::address>& addresses,
                          const net::interface_name& interface) {
  std::string lines;
  for (const auto& address : addresses)
    lines += net::prefix::of(address).text() + " dev " + interface.text() + "\n";
  return lines.empty() ? lines : keyword + (" {\n" + lines) + "}\n";
}

}  // namespace

std::string keepalived_config(const std::vector<vrrp_instance>& instances, unsigned router_id,
                              std::size_t rank) {
  constexpr std::size_t highest_priority = 250;
  std::string text = "global_defs {\nrouter_id muster\n}\n";
  for (const auto& one : instances) {
    const auto& link = one.interface.text();
    // The VRRP master counts as lost after three intervals without an advertisement.
    text += std::string("vrrp_instance muster") + (one.source.is_v4() ? "_" : "6_") + link +
            " {\nstate BACKUP\nnopreempt\ninterface " + link + "\nversion 3\nvirtual_router_id " +
            std::to_string(router_id) + "\nadvert_int 0.1\npriority " +
            std::to_string(highest_priority - std::min(rank, highest_priority - 1)) + "\n";
    if (!one.peers.empty()) {
      text += "check_unicast_src\nunicast_src_ip " + one.source.text() + "\nunicast_peer {\n";
      for (const auto& peer : one.peers) text += peer.text() + "\n";
      text += "}\n";
    }
    text += address_block("virtual_ipaddress", one.addresses, one.interface) +
            address_block("virtual_ipaddress_excluded", one.followers, one.interface) + "}\n";
  }
  return text;
}

std::vector<net::address> addresses_in_config(const std::string& text) {
  std::vector<net::address> addresses;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    if (const auto listed = net::prefix::parse(line.substr(0, line.find(" dev "))))
      addresses.push_back(listed->host);
  return addresses;
}

}  // namespace muster::networks
