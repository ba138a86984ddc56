#pragma once
#include "schemas/basic/result.hpp"

#include <string>

/// Tells whether datasets were written to. Idle replicated instances ask every second, so these
/// functions call libzfs instead of starting programs. The library has no stable interface: with an
/// unknown version, they run the equivalent commands.
namespace muster::zfs {

/// Waits until all earlier writes to the pool are on disk, as `zpool sync` does.
status sync_zpool(const std::string& zpool);
/// Returns whether the dataset differs from a snapshot, as of the last `sync_zpool`.
/// @param snapshot the snapshot's name, with a leading "@"
result<bool> was_written_since(const std::string& dataset, const std::string& snapshot);

}  // namespace muster::zfs
