#pragma once
#include "http/routing/api.hpp"

/// The cluster's side of a join: checks a joining server's request, and admits the server.
namespace muster::http {

/// Checks the token and the member-specific values, and answers with `join_requirements_json`.
/// Changes nothing.
response check_join(api& a, const request& r);
/// Makes the same checks as `check_join`, and adds the server to the cluster.
response accept_join(api& a, const request& r, bool is_witness);

/// @param unused see `join_values::unused`
std::string unused_values_message(const std::string& unused);
/// Stores the warning about the unused values of a new member, unless the warning exists.
status warn_of_unused_values(node::node& server, member_id joined, const std::string& unused);

}  // namespace muster::http
