#pragma once
#include <cstdint>
#include <string>
#include <vector>

namespace muster::host {

/// A Linux bridge as /sys shows it.
struct bridge_state {
  std::string id;
  bool has_stp = false;
  std::uint64_t forward_delay = 0;
  std::uint64_t default_vlan = 0;
  bool filters_vlans = false;
  std::vector<std::string> ports;
};
bridge_state read_bridge(const std::string& interface);
bool is_bridge(const std::string& interface);

}  // namespace muster::host
