#pragma once
#include "schemas/commands.hpp"
#include "schemas/state_view.hpp"

/// Decides, when a Raft command is applied, which rights its sender (the principal) still has. Does
/// no I/O.
namespace muster::state {

/// Returns whether the principal is restricted. Only the cluster itself and administrators that are
/// still trusted are unrestricted; an unknown client counts as restricted.
bool is_restricted_client(const state_view& s, const requestor& who);

/// Returns whether the principal may see the project with this name. An unknown client sees none.
bool sees_project(const state_view& s, const requestor& who, const std::string& project_name);

/// Denies a command whose client was removed or lost rights after its request was accepted.
/// Commands that are authorized by a token, and commands that only report something that has
/// already happened, are always allowed.
/// @errors errc::forbidden
status check_principal(const state_view& s, const requestor& who, const command_body& body);

/// Checks the rights of a command's sender, and returns the sender in the older form that a cluster
/// with a format level below `levels::sixth` understands. At those format levels the state machine
/// finds clients only by their current certificate fingerprint, so the member that proposes the
/// command has to check the rights instead.
/// @errors errc::forbidden
result<requestor> principal_before_upgrade(const state_view& s, requestor who,
                                           const command_body& body);

}  // namespace muster::state
