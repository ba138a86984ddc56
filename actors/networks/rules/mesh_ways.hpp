#pragma once
#include "actors/networks/rules/mesh_rules.hpp"

#include <optional>
#include <set>

/// How the router of a network on one member reaches the others. Pure.
namespace muster::networks {

/// Routes of ours, as `ip route` shows them.
inline constexpr const char* own_protocol = "186";

/// A member as tunnels know it.
struct mesh_peer {
  member_id id;
  std::string address;  ///< of its host
  unsigned port = 0;    ///< UDP: the number at which it listens for members, too
  bool operator==(const mesh_peer&) const = default;
};
/// None: its address is not one of numbers.
std::optional<mesh_peer> peer_of(const member& m);

/// In tunnels. Nobody else has it.
std::string tunnel_mac(member_id of);

/// The address of a member's router in tunnels, the same for all networks.
std::string hop_address(member_id of, bool is_v4);

/// Lines for `ip -batch` in the router that make the next hops to a member, and for `bridge -batch`
/// where its end of the tunnel is.
std::string hops_to(const mesh_peer& m);
/// Answers to connections that came in by a member go back by it: lines for `ip -4` or `ip -6`. A
/// rule that is there already is an error to it.
std::string ways_back_to(const mesh_peer& m, bool is_v4);
std::string end_of(const mesh_peer& m);

/// One route for each address that is on another member: prefix → next hop.
std::map<std::string, std::string> ways_to(const std::vector<mesh_card>& cards, member_id here);
/// Commands that make the second of the first: those that go, and those that come. One that goes
/// can be gone: a wire has taken its place.
struct way_changes {
  std::string gone;
  std::string fresh;
};
way_changes changed_ways(const std::map<std::string, std::string>& has,
                         const std::map<std::string, std::string>& wanted);
/// What `ip route show` has of them.
std::map<std::string, std::string> ways_in(const std::string& shown);
/// The same of routes to interfaces: prefix → name.
std::map<std::string, std::string> links_in(const std::string& shown);

/// Lines of a hosts file: names of all, and of the gateway.
std::string names_of(const std::vector<mesh_card>& cards, const network& of);

}  // namespace muster::networks
