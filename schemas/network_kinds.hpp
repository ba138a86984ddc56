#pragma once
#include <algorithm>
#include <array>
#include <string_view>

/// The properties of each network type that apply and containers depend on. Members of different
/// builds must agree on them, so a new row needs a level (schemas/codec/levels.hpp).
namespace muster {

struct network_kind {
  std::string_view type;
  std::string_view nictype;      ///< the NIC type of a container on this network
  bool has_parent = false;       ///< uses a host interface that each member names as `parent`
  bool has_names = false;        ///< provides DHCP and DNS to its containers
  bool is_cluster_wide = false;  ///< spans all members; the Raft log assigns addresses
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
