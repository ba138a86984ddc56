#pragma once
#include "actors/raft/core/log.hpp"
#include "actors/raft/core/progress.hpp"
#include "actors/raft/core/raft_io.hpp"

#include <string_view>

/// The invariants that the core asserts in all builds. A violation aborts the daemon, so each
/// invariant must follow from the core's own code, whatever a peer sends or the disk holds.
/// docs/development/raft-core.md lists the conditions that cannot be asserted.
namespace muster::raft {

/// The values of a core that the invariants compare before and after an input.
struct core_summary {
  member_id self;
  role current_role = role::follower;
  member_id leader;
  hard_state hard;
  log_index last;
  log_index commit;
  raft_term commit_term;  ///< of the entry at `commit`; 0 if the log does not hold that entry
  log_index durable;
  log_index delivered;  ///< the last committed entry that was output for the state machine
  log_index applied;
  log_index configuration_index;  ///< the entry that holds the current configuration
  bool has_leader_state = false;  ///< follower progress, reads to confirm, or a leadership transfer
};

/// Returns the first invariant that an input violated, or an empty string. `entries` and `out` are
/// the log and the output after the input. Takes constant time and does not allocate.
[[nodiscard]] std::string_view violated_invariant(const core_summary& before,
                                                  const core_summary& after, const log& entries,
                                                  const output& out);

/// Returns the first invariant that the leader's record of a follower violates, or an empty string.
/// `last` is the last index of the leader's log.
[[nodiscard]] std::string_view violated_invariant(const progress& follower, log_index last);

}  // namespace muster::raft
