#pragma once
#include "actors/networks/rules/network_model.hpp"

/// Compiles the ACLs of a network to nftables chains, for bridges and overlay networks alike. Each
/// rule is written once, however many NICs have it, so the output grows linearly with the input.
/// Does no I/O.
///
/// A connection passes if the sender's egress and the receiver's ingress both allow it. `accept`
/// ends a base chain, so the caller evaluates the two directions in two base chains.
namespace muster::networks {

enum class direction : unsigned char { egress, ingress };

constexpr unsigned stateless_bit(direction which) { return which == direction::egress ? 2 : 4; }

/// The ways in which the compiled ACLs of a bridge and of an overlay router differ.
struct acl_dialect {
  std::string suffix;  ///< suffix of all chain and set names
  std::string drop = "drop";
  std::string reject = "reject";
  std::string to_network;  ///< matches packets on their way to a NIC of this network
  /// True: NICs are matched by their interface names. False: by their addresses.
  bool selects_by_interface = false;
  /// If the default action is to allow, allow rules are evaluated before reject and drop rules. If
  /// this flag is true, that requires the default actions of both directions to be "allow". If it
  /// is false, only the default action of the rule's own direction counts.
  bool orders_by_both_defaults = false;
  /// Whether a stateless rule sets its `stateless_bit` in the packet mark.
  bool marks_stateless = false;
};

/// Returns the nftables sets and chains for the network's ACLs; empty if neither the network nor a
/// NIC has an ACL. The entry chains are "egress" and "ingress", with the dialect's suffix. These
/// chains give the final verdict for NICs that have ACLs or default actions of their own. For other
/// NICs the chains apply the network's ACLs, and return to the caller if no rule matches.
std::string compile_acls(const network_model& model, const acl_dialect& dialect);

/// Returns the nftables statements for the network's default action. They apply to a packet that no
/// rule in the chain "egress" or "ingress" has matched.
std::string network_default(const network_model& model, const acl_dialect& dialect,
                            direction which);

}  // namespace muster::networks
