#pragma once
#include "actors/workflows/context.hpp"

/// Files that this member keeps after their instance failed over. They hold the only copy of its
/// last writes, so the trash sweep never deletes them early: only this code releases them.
namespace muster::workflows {

/// Warns while a disk with such files is full, and releases the oldest if it stays so. Blocks.
/// @param warned_at when the warning was raised; kept from call to call
void guard_kept_files(const context& ctx, std::optional<clock::time_point>& warned_at);

}  // namespace muster::workflows
