#pragma once
#include "actors/networks/rules/network_model.hpp"

/// Compiles the ACLs of a network to nftables chains, for bridges and overlay networks alike. Each
/// rule is written once, however many NICs have it, so the output grows linearly with the input.
/// Pure.
///
/// A connection passes if the sender's egress and the receiver's ingress both allow it. `accept`
/// ends a base chain, so the caller evaluates the two directions in two base chains.
namespace muster::networks {

enum class direction : unsigned char { egress, ingress };

/// What differs between a bridge and an overlay router.
struct acl_dialect {
  std::string suffix;  ///< suffix of all chain and set names
  std::string drop = "drop";
  std::string reject = "reject";
  std::string to_network;  ///< matches packets on their way to a NIC of this network
  /// NICs are recognized by their interfaces, or else by their addresses.
  bool selects_by_interface = false;
  /// Rules that allow come first only if both defaults allow, or else if that direction's does.
  bool orders_by_both_defaults = false;
};

/// Returns sets and chains for a table. Among them are "egress" and "ingress", with the dialect's
/// suffix. These decide for NICs with a policy of their own, and apply the rules of the network's
/// ACLs to all others; they return if no such rule matches. Empty if nothing has an ACL.
std::string compile_acls(const network_model& model, const acl_dialect& dialect);

/// Returns the statements for a packet that "egress" or "ingress" returns.
std::string network_default(const network_model& model, const acl_dialect& dialect,
                            direction which);

}  // namespace muster::networks
