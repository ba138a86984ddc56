#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Deletes everything in the project, except what belongs to the default project. Blocks the
/// calling thread.
/// @errors errc::bad_request, errc::unavailable: something would be left, so nothing was deleted
/// @errors errc::refused: a deletion failed; the earlier deletions remain
status empty_project(const context& ctx, const caller& by, const state_view& s, const project& p);

/// Deletes an instance of this member, even if it runs. Succeeds if it is already deleted.
status force_delete_instance(const context& ctx, const caller& by, const row_key& key);
/// Deletes a custom volume of this member. Succeeds if it is already deleted.
status force_delete_volume(const context& ctx, const caller& by, const row_key& key);

}  // namespace muster::workflows
