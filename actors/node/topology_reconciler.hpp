#pragma once
#include "actors/link/links.hpp"

#include <chrono>
#include <mutex>
#include <optional>
#include <vector>

namespace muster::node {

/// Tells the link layer which members to keep sessions with, based on the Raft log and the cluster
/// state. Thread-safe and non-blocking.
class topology_reconciler {
public:
  topology_reconciler(member_id self, link::links& links) : self_(self), links_(links) {}

  struct records {
    bool is_large = false;
    raft::configuration members;
    std::vector<member_id> others;
    std::vector<member_id> event_hubs;
    /// The members that the cluster listed when this member joined, the leader and the voters
    /// first. The list is used until this member has applied the log entry that adds it, because
    /// the older entries describe an outdated membership.
    std::vector<member_id> named_first;
  };
  void set_records(records applied);
  /// Sets the Raft configuration and the leader. Called when they change, and about once a second.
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
