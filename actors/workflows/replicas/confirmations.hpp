#pragma once
#include "actors/instances/replicas/replicas_core.hpp"

/// Stores the time at which an instance's owner last confirmed that a replica is up to date.
/// Thread-safe.
namespace muster::workflows {

/// Records that the replica from `sync` still matched the instance at `at_ms`, by this member's
/// clock. The record survives a restart of the daemon. A power cut may set the time back by the
/// kernel's writeback delay, which makes the replica look older, never newer.
status store_confirmation(const std::string& store, const instances::sync_manifest& sync,
                          std::uint64_t at_ms);
/// Returns the time at which the owner last confirmed that `sync` is up to date, or the time of
/// `sync` itself if there is no confirmation.
std::uint64_t confirmed_at_ms(const std::string& store, const instances::sync_manifest& sync);

}  // namespace muster::workflows
