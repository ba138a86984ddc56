#pragma once
#include "actors/workflows/context.hpp"

/// Machines that go to another member while they run, with their disk.
///
/// Snapshots go ahead; then the disk is mirrored and the memory copied to a QEMU there, which
/// waits. When both stand still, that member writes that the machine is its own, and wakes it. Its
/// entry names the record as it was, so the old owner decides an open case by changing the record:
/// then one of the two owns the machine for good, and only that one goes on.
namespace muster::workflows {

/// By its configuration.
bool wants_live_move(const state_view& s, const instance& i);
/// Whether one of this member can go as it is now. @errors errc::bad_request: "it is paused"
status check_live_move(const context& ctx, const instance& i);
/// Blocks. It runs on here after a failure. @errors errc::unknown_outcome: it stands still until
/// the cluster answers
status move_live(const context& ctx, const caller& by, const instance& i, const member& to);

// --- where it comes to

/// @param step begin, wait, wake or end. @param expected of its record, for `wake`
status take_machine(const context& ctx, const caller& by, const instance& i,
                    const std::string& step, log_index expected);

}  // namespace muster::workflows
