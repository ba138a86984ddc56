#pragma once
#include "actors/workflows/context.hpp"

/// Instances of a member that was lost begin elsewhere.
namespace muster::workflows {

/// Whether a member has instances that may be made anew elsewhere.
bool is_healable(const context& ctx, const state_view& s, const member& lost);
/// Makes them anew elsewhere, as an operation. @param is_back nothing more is moved then
/// @param then called once, with how it ended
void heal(const context& ctx, const member& lost, const std::function<bool()>& is_back,
          const std::function<void(status)>& then);
/// Somebody says that the member is off for certain: whatever of it has replicas goes on from them,
/// as an operation. @errors errc::bad_request: it is not offline
result<node::operation> heal_at_request(const context& ctx, const caller& by, const member& lost);
/// Who was lost and is back keeps what has not moved yet, also when the leader that was about to
/// move it has gone.
void take_back(const context& ctx);

}  // namespace muster::workflows
