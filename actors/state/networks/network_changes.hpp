#pragma once
#include "actors/state/transaction.hpp"

/// What apply checks and maintains from level 11 on, whenever a network, an ACL, a forward or a NIC
/// is created or replaced. Below that level these functions do nothing. Pure.
namespace muster::state {

constexpr std::size_t project_networks_default = 64;  ///< of a restricted project

/// Checks the row before anything is written. @param old null: the row is new
status check_network_change(const state_view& s, const requestor& who, const object* old,
                            const object& next);
/// A restricted client deletes only what it could have created. @errors errc::forbidden
status check_network_deletion(const state_view& s, const requestor& who, const object& row);
/// Gives a new row its id, and a new or changed row its numbers.
status number_row(transaction& tx, const object* old, object& next);
/// Updates warnings and leases after the row was written. @param old null: it is not known
void after_network_change(transaction& tx, const object* old, const object& next);
/// Migrates the records when the cluster begins to act at level 11.
void migrate_networks(transaction& tx);

}  // namespace muster::state
