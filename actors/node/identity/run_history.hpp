#pragma once
#include "storage/identity.hpp"

#include <string>
#include <vector>

namespace muster::node {

/// The runs of a member that began from this disk; the file `identity` keeps them. Each start
/// raises the incarnation by a random step, so two copies of a disk give their runs different
/// numbers. The cluster records the incarnation of each member's last write. A disk that does not
/// know that run is an outdated copy.
struct run_history {
  /// The most recent runs in ascending order; the last is the current run.
  std::vector<incarnation> runs;
  /// Why this disk must not act as the member any more; empty if the disk is not excluded.
  std::string exclusion;

  /// Returns whether the run `recorded` began from this disk, or is older than all runs that are
  /// kept.
  [[nodiscard]] bool contains_or_predates(incarnation recorded) const;
};

/// Reads the history of the identity `who`, which was loaded from the same directory.
result<run_history> load_run_history(const std::string& data_dir, const storage::identity& who);
/// Stores the history durably, with its last run as the identity's incarnation.
status store_run_history(const std::string& data_dir, const run_history& history);
/// Appends a new run, whose incarnation exceeds the last by a step derived from `random`.
void add_run(run_history& history, std::uint64_t random);

}  // namespace muster::node
