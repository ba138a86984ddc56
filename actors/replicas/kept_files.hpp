#pragma once
#include "actors/replicas/context.hpp"

/// Manages the files that this member keeps after their instance has failed over to another member.
/// The files hold the only copy of the instance's last writes, so the trash sweep never deletes
/// them early: only this code releases them for deletion.
namespace muster::replicas {

/// Raises a warning while a disk with files kept after a failover is full, and releases the oldest
/// of them for deletion if the disk stays full. Also calls `release_replicated_files`. Blocks the
/// calling thread.
/// @param warned_at when the warning was raised; the caller keeps this value between calls
void guard_kept_files(const context& ctx, std::optional<clock::time_point>& warned_at);

}  // namespace muster::replicas
