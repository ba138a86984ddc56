#include "actors/networks/drivers/network_driver.hpp"

namespace muster::networks {

network_driver bridge_driver();
network_driver physical_driver();
network_driver macvlan_driver();
network_driver overlay_driver();

const std::vector<network_driver>& network_drivers() {
  static const std::vector<network_driver> all{bridge_driver(), physical_driver(), macvlan_driver(),
                                               overlay_driver()};
  return all;
}

}  // namespace muster::networks
