#include "actors/host/bridge_state.hpp"

#include "actors/host/tree.hpp"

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

}  // namespace muster::host
