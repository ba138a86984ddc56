#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/state_view.hpp"

/// Validates user changes to instances and profiles. Every entry point calls these functions before
/// writing: a request, a copy, a backup import, a migration, a snapshot restore. Only new or
/// changed values are checked, so existing values never block a change. The state machine repeats
/// the checks that need only the records (actors/state/restrictions/).
namespace muster::http {

/// Validates an instance's name, configuration and devices.
/// @param before the previous record; null if the instance is new
/// @errors an error that names the invalid value
status check_instance(const state_view& s, const instance* before, const instance& i);
status check_profile(const state_view& s, const profile* before, const profile& p);

/// Refuses a change of an instance's uuid in a restricted project. In other projects such a change
/// is ignored, as are changes of the other volatile keys that clients copy from another instance.
/// @param wanted the configuration as the client sent it
status check_identity(const state_view& s, const instance& now, const string_map& wanted);

/// Resets the server-managed volatile keys in `wanted` to their values in `now`, so that writing
/// back a configuration that was read changes nothing.
/// @param is_explicit whether the client set each key explicitly; otherwise the configuration may
/// have been copied from an earlier time or from another instance
/// @errors errc::bad_request
status keep_volatile_keys(const string_map& now, string_map& wanted, bool is_explicit);

/// Stores each requested `volatile.NIC.hwaddr` that differs from the NIC's address. The key has no
/// effect, which the instance's member reports with a warning.
void keep_requested_hwaddrs(const state_view& s, const string_map& requested, instance& i);

}  // namespace muster::http
