#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/state_view.hpp"

/// Validates user changes to instances and profiles. Every entry point calls it before writing: a
/// request, a copy, a backup import, a migration, a snapshot restore. Only what a change introduces
/// is checked, so existing values block nothing. Apply repeats the checks that need only the
/// records (actors/state/restrictions/).
namespace muster::http {

/// Validates the name, configuration and devices.
/// @param before null if the instance is new
/// @errors names what is wrong
status check_instance(const state_view& s, const instance* before, const instance& i);
status check_profile(const state_view& s, const profile* before, const profile& p);

/// Refuses a change of an instance's uuid in a restricted project. Elsewhere the change is ignored,
/// like everything else that clients send from another instance.
/// @param wanted the configuration as it was sent
status check_identity(const state_view& s, const instance& now, const string_map& wanted);

/// Keeps the server's volatile keys unchanged, whatever `wanted` says, so that writing back what
/// was read changes nothing.
/// @param is_meant the client named each key; otherwise the configuration may be from another time
/// or instance, as clients send it
/// @errors errc::bad_request
status keep_volatile_keys(const string_map& now, string_map& wanted, bool is_meant);

}  // namespace muster::http
