#pragma once
#include "actors/instances/replicas/replicas_core.hpp"

/// The stored time at which the owner last confirmed that a replica lacks nothing. Thread-safe.
namespace muster::workflows {

/// Stores that the replica from `sync` matched the instance at `at_ms`, by this member's clock. The
/// record survives a restart of the daemon. A power cut may set it back by the kernel's writeback
/// delay, which makes the replica look older, never newer.
status store_confirmation(const std::string& store, const instances::sync_manifest& sync,
                          std::uint64_t at_ms);
/// Returns the last confirmation of `sync`, or the time of `sync` itself if there is none.
std::uint64_t confirmed_at_ms(const std::string& store, const instances::sync_manifest& sync);

}  // namespace muster::workflows
