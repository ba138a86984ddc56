#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

struct member_loss {
  std::uint64_t silent_ms = 0;
  bool is_said_by_a_person = false;  ///< then a replica of any age will do
  std::function<bool()> is_back;
};
/// An instance of a lost member goes on from the newest replica that can be had: with its name,
/// addresses and snapshots. Its old container has ended. Blocks.
/// @errors errc::unavailable, errc::changed
status go_on_from_replica(const context& ctx, const caller& by, const instance& i,
                          const member& lost, const member_loss& how);

/// What it has lost by that, for as long as the warning is there: a line each time.
std::string losses_of(const state_view& s, const instance& i);

}  // namespace muster::workflows
