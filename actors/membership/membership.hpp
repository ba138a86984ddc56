#pragma once
#include "actors/link/tls/tls_identity.hpp"
#include "actors/rpc/client.hpp"
#include "actors/rpc/handlers.hpp"

namespace muster::node {
class node;
}

/// Changes of addresses, certificates and membership that involve other members. All functions
/// block.
namespace muster::membership {

/// Replaces the cluster certificate on all members, or on none. The private key is in no log entry:
/// each member first stages the key, and then one command activates the certificate.
/// @errors errc::unavailable, naming the member that is offline or has refused
status replace_certificate(node::node& server, const rpc::client& peers, const rpc::caller& by,
                           const tls::pem_pair& next);
/// Returns the certificate that the cluster state names, if this server does not present it yet.
std::optional<std::string> missing_certificate(const node::node& server);
/// Asks the other members for the key of the missing certificate, and activates the certificate.
void fetch_certificate(node::node& server, const rpc::client& peers, const std::stop_token& stop);

/// Returns whether the cluster state lacks this member's current address.
bool has_unannounced_address(node::node& server);
/// Has this member's address recorded: through the Raft log if a leader is known, else by any
/// member that can be reached.
status announce_address(node::node& server, const std::stop_token& stop);
/// Records the address that a member has announced.
status record_address(node::node& server, member_id who, const std::string& address,
                      const requestor& by);

/// Tells a removed server of its removal. A server that is offline finds out when it returns.
void notify_removed(const node::node& server, const rpc::client& peers, const member& removed);
void add_call_handlers(rpc::handlers& to, node::node& server);

}  // namespace muster::membership
