#pragma once
#include "schemas/commands.hpp"
#include "schemas/state_view.hpp"

/// Decides at commit what the principal of a command may still do. Pure.
namespace muster::state {

/// Returns false only for the cluster itself and for administrators that are still trusted. An
/// unknown client counts as restricted.
bool is_restricted_client(const state_view& s, const requestor& who);

/// Returns whether the principal may see the project with this name. An unknown client sees none.
bool sees_project(const state_view& s, const requestor& who, const std::string& project_name);

/// Denies a command whose client was removed or lost rights after its request was admitted.
/// Commands that present a token or record what has already happened are always let through.
/// @errors errc::forbidden
status check_principal(const state_view& s, const requestor& who, const command_body& body);

/// Prepares the principal of a command for a cluster below levels::sixth, whose apply finds clients
/// only by their current fingerprint. The member that proposes the command checks it instead.
/// @errors errc::forbidden
result<requestor> principal_before_upgrade(const state_view& s, requestor who,
                                           const command_body& body);

}  // namespace muster::state
