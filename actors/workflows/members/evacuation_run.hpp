#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

struct evacuation_result {
  bool is_clear = true;   ///< no instance runs on this member any more
  status outcome = ok();  ///< names each instance that did not end as planned
};
/// Carries out the evacuation plan on this member, and skips steps that are already done. Blocks
/// the calling thread.
evacuation_result run_evacuation(const context& ctx, const caller& by, const evacuation_plan& plan,
                                 node::operations::handle& h);

}  // namespace muster::workflows
