#pragma once
#include "schemas/expanded.hpp"

/// Checks an instance's references: the objects it names must exist, and its identifiers on a
/// network must be unique across all projects. Does no I/O.
namespace muster::state {

/// Checks an instance, or all instances that use a profile. Only what the change introduces is
/// checked.
/// @param who errors do not name projects that this client cannot see
/// @param old null if the object is new
/// @errors errc::bad_request, errc::conflict, errc::refused: the first thing that is missing or
/// taken
status check_instance_references(const state_view& s, const object* old, const object& next,
                                 const requestor& who = {});
/// Returns the network or host interface that a device is attached to.
std::string link_of(const string_map& device);

/// Checks that the instance's type supports the device.
/// @errors errc::bad_request
status check_type_supports_device(const state_view& s, const instance& i, const std::string& name,
                                  const string_map& device);

}  // namespace muster::state
