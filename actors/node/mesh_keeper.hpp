#pragma once
#include "actors/link/links.hpp"

#include <chrono>
#include <mutex>
#include <optional>
#include <vector>

namespace muster::node {

/// Tells the links whom a session is wanted with, from what the log and the records say.
/// Thread-safe; nothing here blocks.
class mesh_keeper {
public:
  mesh_keeper(member_id self, link::links& links) : self_(self), links_(links) {}

  struct records {
    bool is_large = false;
    raft::configuration members;
    std::vector<member_id> others;
    /// Of a joiner that has not applied its own membership: as its cluster has named them, the
    /// leader and the voters first. What it replays until then says nothing of today.
    std::vector<member_id> named_first;
  };
  void set_records(records applied);
  /// Whenever it changes, and about once a second.
  void set_log(const raft::configuration& members, member_id leader);

private:
  void plan();

  const member_id self_;
  link::links& links_;
  std::mutex lock_;
  records applied_;
  raft::configuration in_log_;
  member_id leader_;
  std::optional<std::chrono::steady_clock::time_point> without_hub_since_;
};

}  // namespace muster::node
