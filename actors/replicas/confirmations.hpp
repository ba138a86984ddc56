#pragma once
#include "storage/instances/replicas_core.hpp"

/// Stores the time at which an instance's owner last confirmed that a replica is up to date.
/// Thread-safe.
namespace muster::replicas {

/// Records that the replica which `sync` describes still matched the instance at `at_ms`, by this
/// member's clock. The record survives a restart of the daemon. After a power cut the stored time
/// may be too early by up to the kernel's writeback delay, so the replica may look older, but never
/// newer.
status store_confirmation(const std::string& store, const instances::sync_manifest& sync,
                          std::uint64_t at_ms);
/// Returns the time at which the owner last confirmed that the replica which `sync` describes is up
/// to date. Without a confirmation, returns the time of that sync.
std::uint64_t confirmed_at_ms(const std::string& store, const instances::sync_manifest& sync);

}  // namespace muster::replicas
