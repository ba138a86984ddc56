#pragma once
#include "actors/state/rules.hpp"

/// Validation of network ACLs and of the address sets that they name. Does no I/O.
namespace muster::state {

table_rules acl_rules();
table_rules address_set_rules();

/// Returns the project in which the ACLs of a network and of its NICs are looked up: the network's
/// project, or the default project for a shared network.
project_id home_of_acls(const state_view& s, const network& n);
/// Checks the comma-separated ACL names of `security.acls`.
/// @errors errc::bad_request
status check_acl_names(const state_view& s, project_id home, const std::string& names);
/// Returns the networks, other ACLs, instances and profiles that refer to the ACL.
std::vector<object> users_of_acl(const state_view& s, const network_acl& acl);
/// Returns the ACLs that refer to the address set.
std::vector<object> users_of_set(const state_view& s, const address_set& set);

}  // namespace muster::state
