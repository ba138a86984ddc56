#pragma once
#include "actors/state/transaction.hpp"

/// What apply does for applications: it stores their revisions and keeps references to them valid.
namespace muster::state {

/// Refuses to delete an image that an application runs, or needs for an undo.
status may_erase_image(const state_view& s, const object& row);
/// Points the load balancer backends that name the profile at its new name. Call it before the
/// profile is renamed.
void rename_in_backends(transaction& tx, const profile& before, const std::string& name);

}  // namespace muster::state
