#pragma once
#include "schemas/commands.hpp"
#include "schemas/state_view.hpp"

/// Decides, when a command is applied, which rights its principal still has. Does no I/O.
namespace muster::state {

/// Returns whether the principal is restricted. Only the cluster itself and administrators that are
/// still trusted are unrestricted; an unknown client counts as restricted.
bool is_restricted_client(const state_view& s, const requestor& who);

/// Returns whether the principal may see the project with this name. An unknown client sees none.
bool sees_project(const state_view& s, const requestor& who, const std::string& project_name);

/// Denies a command whose client was removed or lost rights after its request was admitted.
/// Commands that present a token or record what has already happened are always let through.
/// @errors errc::forbidden
status check_principal(const state_view& s, const requestor& who, const command_body& body);

/// Checks a command's principal and converts it for a cluster below levels::sixth. At those levels
/// the state machine finds clients only by their current fingerprint, so the member that proposes
/// the command checks the principal instead.
/// @errors errc::forbidden
result<requestor> principal_before_upgrade(const state_view& s, requestor who,
                                           const command_body& body);

}  // namespace muster::state
