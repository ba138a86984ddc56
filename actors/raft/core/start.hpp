#pragma once
#include "actors/raft/core/raft_io.hpp"

namespace muster::raft {

struct start_plan {
  start_state start;
  bool log_begins_anew = false;  ///< the disk's log goes: a snapshot was installed in its place
  /// The state is older than the log's first entry, so the log cannot rebuild it. The member starts
  /// like a diverged member: it votes and stores entries, and fetches another member's state.
  bool is_state_lost = false;
};

/// What a member begins with after a stop at any point: its log and its state as the disk has them.
start_plan plan_start(hard_state hard, snapshot_meta log_start, std::vector<entry> entries,
                      const snapshot_meta& state);

/// Returns the newest configuration in the log, committed or not.
const configuration& members_of(const start_state& start);

/// How far the log is committed, given that this entry was. Entries of its term up to it are those
/// of its leader; of others nothing is known.
log_index committed_by(const start_state& start, log_index index, raft_term term);

}  // namespace muster::raft
