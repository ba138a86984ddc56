#pragma once
#include "actors/drills/calls.hpp"
#include "actors/rpc/handlers.hpp"
#include "actors/workflows/context.hpp"

/// The part of a drill that runs on the member with the copy.
namespace muster::drills {

inline constexpr auto drill_time_max = std::chrono::hours(12);

/// Boots, checks and removes a copy, and stores the result. A drill that fails is no error. Blocks.
status drill_here(const workflows::context& ctx, const rpc::caller& by,
                  const calls::run_drill& request);
/// Ends the drill that the caller's request has started. Does not block.
void cancel_drill_of(const rpc::caller& by);
/// Ends the running drill before the daemon stops, and refuses further drills. Blocks for at most
/// ten seconds.
void end_drills();
void add_call_handlers(rpc::handlers& to, const workflows::context& ctx);

}  // namespace muster::drills
