#include "actors/host/bridge_state.hpp"

#include "actors/host/tree.hpp"

#include <sstream>
#include <unistd.h>

namespace muster::host {

bridge_state read_bridge(const std::string& interface) {
  const auto directory = "/sys/class/net/" + interface;
  return {.id = text_in(directory + "/bridge/bridge_id"),
          .has_stp = number_in(directory + "/bridge/stp_state") == 1,
          .forward_delay = number_in(directory + "/bridge/forward_delay"),
          .default_vlan = number_in(directory + "/bridge/default_pvid"),
          .filters_vlans = number_in(directory + "/bridge/vlan_filtering") == 1,
          .ports = names_in(directory + "/brif")};
}

bool is_bridge(const std::string& interface) {
  return ::access(("/sys/class/net/" + interface + "/bridge").c_str(), F_OK) == 0;
}

std::optional<bond_state> read_bond(const std::string& interface) {
  const auto directory = "/sys/class/net/" + interface + "/bonding/";
  if (::access(directory.c_str(), F_OK) != 0) return std::nullopt;
  const auto first_word = [&](const char* file) {
    const auto text = text_in(directory + file);
    return text.substr(0, text.find(' '));
  };
  bond_state bond{first_word("mode"),
                  first_word("xmit_hash_policy"),
                  number_in(directory + "updelay"),
                  number_in(directory + "downdelay"),
                  number_in(directory + "miimon"),
                  first_word("mii_status")};
  std::istringstream ports(text_in(directory + "slaves"));
  for (std::string port; ports >> port;) bond.ports.push_back(port);
  return bond;
}

}  // namespace muster::host
