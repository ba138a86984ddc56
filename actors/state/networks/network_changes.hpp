#pragma once
#include "actors/state/transaction.hpp"

/// The checks and updates that the state machine performs whenever a network, an ACL, a forward or
/// a NIC is created or replaced. While the cluster's format level is below 11, these functions do
/// nothing. They do no I/O.
namespace muster::state {

/// The most networks of a restricted project without `limits.networks`.
constexpr std::size_t project_networks_default = 64;

/// Checks a new or changed network, ACL, address set, forward or load balancer before anything is
/// written.
/// @param old null if the record is new
status check_network_change(const state_view& s, const requestor& who, const object* old,
                            const object& next);
/// Checks that a restricted client deletes only forwards and load balancers that it could have
/// created.
/// @errors errc::forbidden
status check_network_deletion(const state_view& s, const requestor& who, const object& row);
/// Assigns an id to a new record. Also allocates the number from which internal addresses are
/// derived, if a new or changed overlay network, forward or load balancer needs one.
status assign_id_and_numbers(transaction& tx, const object* old, object& next);
/// Updates isolation warnings and address leases after a record was written.
/// @param old the previous record; null if it is not known
void after_network_change(transaction& tx, const object* old, const object& next);
/// Migrates the network records when the cluster reaches format level 11.
void migrate_networks(transaction& tx);

}  // namespace muster::state
