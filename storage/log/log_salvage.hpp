#pragma once
#include "storage/log/log_disk.hpp"
#include "storage/log/log_replay.hpp"

#include <string>

namespace muster::storage {

struct salvaged_log {
  /// The readable entries that continue the state without a gap. The hard state is marked as
  /// repairing, because later votes and entries may have been lost.
  log_replay::contents contents;
  /// The highest readable index. Entries after a gap cannot be applied, because commands refer to
  /// the objects that the missing entries have created.
  log_index last_readable;
};

/// Reads every intact record of a damaged log, and changes nothing. Unreadable files count as
/// missing.
/// @param state the position of the member's state on disk
salvaged_log salvage_log(const std::string& directory, log_disk& disk,
                         const raft::snapshot_meta& state);

}  // namespace muster::storage
