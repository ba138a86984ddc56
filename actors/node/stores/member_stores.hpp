#pragma once
#include "actors/raft/core/start.hpp"
#include "storage/applied_mark.hpp"
#include "storage/log/raft_store.hpp"
#include "storage/rows/state_store.hpp"

#include <memory>
#include <string>

/// Opens the Raft log and the state of a member, and decides whether they are damaged.
namespace muster::node {

/// Describes the damage of a log if nothing more is known.
inline constexpr const char* lost_entries_damage = "it lacks entries that it had acknowledged";

struct member_stores {
  std::unique_ptr<storage::raft_store> log;     ///< null if its files are damaged
  std::unique_ptr<storage::state_store> state;  ///< null if its files are damaged
  std::shared_ptr<const storage::applied_mark> mark;
  raft::start_plan plan;     ///< of a damaged log, it has the readable part
  std::string log_damage;    ///< empty unless the log needs a repair
  std::string state_damage;  ///< why `state` is null
  /// Whether the log ends cleanly where the file `applied` allows. If such a log lacks acknowledged
  /// entries, the whole disk was set back.
  bool matches_mark = false;
};

/// Opens the intact stores, and leaves damaged files as they are.
result<member_stores> inspect_stores(const std::string& data_dir, const storage::identity& who,
                                     rocksdb::Env* env);
/// Opens both stores for a run of the member. Moves damaged files to DIR/before-repair-N, and
/// replaces them by an empty state, or by a log that is marked as repairing. A call that a crash
/// has interrupted can be repeated.
result<member_stores> open_member_stores(const std::string& data_dir, const storage::identity& who,
                                         rocksdb::Env* env);

/// Makes the files below `from` appear in the new directory `to`, and syncs that directory. Prefers
/// hard links, which need no free space and no readable files, so the files must not change later.
status preserve_files(const std::string& from, const std::string& to);

}  // namespace muster::node
