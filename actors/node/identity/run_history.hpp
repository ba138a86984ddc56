#pragma once
#include "storage/identity.hpp"

#include <string>
#include <vector>

namespace muster::node {

/// The exclusion of a member whose disk is intact, and newer than the cluster's records.
inline constexpr const char* leader_set_back_reason =
    "it has committed Raft log entries that the leader lacks, so the voters' disks were set back";

/// The runs of musterd that were started from this disk, as stored in the file `identity`. A run is
/// identified by a number, its incarnation. Each start raises the incarnation by a random step, so
/// two copies of a disk give their runs different numbers. The cluster records the incarnation of
/// each member's last write. A disk whose history lacks that incarnation is an outdated copy.
struct run_history {
  /// The most recent runs in ascending order; the last is the current run.
  std::vector<incarnation> runs;
  /// Why this disk must not act as the member any more; empty if the disk is not excluded.
  std::string exclusion;

  /// Returns whether the run with the incarnation `recorded` was started from this disk, or is
  /// older than all runs in this history.
  [[nodiscard]] bool contains_or_predates(incarnation recorded) const;
};

/// Reads the history of the identity `who`, which was loaded from the same directory.
result<run_history> load_run_history(const std::string& data_dir, const storage::identity& who);
/// Stores the history durably, with its last run as the identity's incarnation.
status store_run_history(const std::string& data_dir, const run_history& history);
/// Appends a new run, whose incarnation exceeds the last by a step derived from `random`.
void add_run(run_history& history, std::uint64_t random);

}  // namespace muster::node
