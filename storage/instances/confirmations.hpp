#pragma once
#include "storage/instances/replicas_core.hpp"

/// Stores the time at which an instance's owner last confirmed that a replica is up to date. Each
/// confirmation goes to /run, where it survives a restart of the daemon and causes no disk write. A
/// copy on disk is renewed rarely. After a reboot, a replica may therefore look older than it is,
/// but never newer. Times are by this member's clock. Thread-safe.
namespace muster::instances {

/// Records that the replica in the directory `store` still matched its instance at `at_ms`.
status store_confirmation(const std::string& store, const sync_number& sync, std::uint64_t at_ms);
/// Renews the copy on disk if that copy is more than `lag_max_ms` behind `at_ms`.
status persist_confirmation(const std::string& store, const sync_manifest& sync,
                            std::uint64_t at_ms, std::uint64_t lag_max_ms);
/// Returns the time of the last confirmation of `sync`, or else the time of that sync.
std::uint64_t confirmed_at_ms(const std::string& store, const sync_manifest& sync);
/// Removes the file in /run of a replica that is being deleted.
void forget_confirmation(const std::string& store);

}  // namespace muster::instances
