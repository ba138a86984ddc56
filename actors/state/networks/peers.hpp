#pragma once
#include "actors/state/rules.hpp"
#include "actors/state/transaction.hpp"
#include "schemas/net/address.hpp"

/// Peering between overlay networks, which needs the consent of both networks. Does no I/O.
namespace muster::state {

constexpr std::size_t network_peers_max = 64;  ///< of one network

table_rules peer_rules();

/// Returns the peer's target network if that network has consented too.
std::optional<network> peered_network(const state_view& s, const network_peer& peer);
std::vector<network> peered_networks(const state_view& s, const network& of);

/// Returns the peer that the subject "@NETWORK/PEER" of an ACL in the project refers to.
std::optional<network_peer> peer_of_subject(const state_view& s, project_id of,
                                            const std::string& subject);
std::vector<network_acl> users_of_peer(const state_view& s, const network_peer& peer);

/// Sets `target` in a new peer, and in the peer of the target network that has waited for it.
void resolve_peer_targets(transaction& tx, network_peer& added);

/// Sets `target` in the peers that named the network before it existed.
void bind_waiting_peers(transaction& tx, const network& created);

/// Checks that new subnets of a network do not disturb its peers.
status check_peered_change(const state_view& s, const requestor& who, const network& old,
                           const network& next);

/// Checks that the peered network of a restricted project would not capture the traffic to outside
/// addresses that a change adds.
/// @param owner, except the project and the network that get the addresses
status check_not_captured_by_peer(const state_view& s, project_id owner, object_id except,
                                  const std::vector<net::range>& added,
                                  const std::vector<net::range>& before = {});

}  // namespace muster::state
