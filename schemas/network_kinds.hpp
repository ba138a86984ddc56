#pragma once
#include <algorithm>
#include <array>
#include <string_view>

/// The properties of each network type that the state machine and containers depend on. Members of
/// different builds must agree on them, so a new type needs a new format level
/// (schemas/codec/levels.hpp).
namespace muster {

struct network_kind {
  std::string_view type;
  std::string_view nictype;  ///< the NIC type of a container on this network
  /// The network uses a host interface, which each member sets in `parent`.
  bool has_parent = false;
  bool has_dhcp_and_dns = false;  ///< the network provides DHCP and DNS to its containers
  /// The network spans all members, and its addresses are assigned through the Raft log.
  bool is_cluster_wide = false;
};

inline constexpr std::array network_kinds{network_kind{"bridge", "bridged", false, true},
                                          network_kind{"physical", "physical", true, false},
                                          network_kind{"macvlan", "macvlan", true, false},
                                          network_kind{"ovn", "ovn", false, true, true}};

/// Returns the properties of a network type. An unknown type has none of them.
constexpr network_kind kind_of_network(std::string_view type) {
  const auto* at = std::find_if(network_kinds.begin(), network_kinds.end(),
                                [&](const network_kind& k) { return k.type == type; });
  return at == network_kinds.end() ? network_kind{type, {}, false, false} : *at;
}

}  // namespace muster
