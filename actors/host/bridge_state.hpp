#pragma once
#include <cstdint>
#include <optional>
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
struct bond_state {
  std::string mode;
  std::string transmit_policy;
  std::uint64_t up_delay = 0;
  std::uint64_t down_delay = 0;
  std::uint64_t mii_frequency = 0;
  std::string mii_state;
  std::vector<std::string> ports{};
};

/// Returns nothing if the interface is not a bond.
std::optional<bond_state> read_bond(const std::string& interface);
bridge_state read_bridge(const std::string& interface);
bool is_bridge(const std::string& interface);

}  // namespace muster::host
