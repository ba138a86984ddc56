#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// Leader: every instance has as many holders as it is to have, if there are members that can be.
/// Blocks. @param none_wants_at as of this entry no instance may want one: kept between calls, so
/// that an idle leader does not read them all again
void place_replicas_of_all(const context& ctx, log_index& none_wants_at);

}  // namespace muster::workflows
