#pragma once
#include "actors/scheduler/planned_moves.hpp"
#include "actors/workflows/failover/facts.hpp"
#include "schemas/state_view.hpp"

/// Decides whether an instance can fail over now, to which member, and how much data it would lose.
/// Status, metrics, warnings, the command `what-if`, member removal and the failover itself all use
/// these functions, which do no I/O.
namespace muster::failover {

/// The failure that a verdict assumes. The instance's owner always counts as lost.
struct outage {
  std::set<member_id> lost{};
  /// How long the owner has been unreachable. The owner has written nothing in that time.
  std::uint64_t silent_ms = 0;
  /// Whether the failure has happened, and the remaining members have a quorum. The verdict then
  /// accepts a target with a caveat.
  bool has_quorum = false;
  /// Whether an operator requests the failover. In that case the failover requires no confirmed
  /// fencing, no minimum offline time and no failover policy, and any usable replica is accepted.
  bool is_requested = false;
};

/// How a replica's data relates to the instance's current files.
enum class replica_freshness : unsigned char {
  none,      ///< the replica has never been updated completely
  current,   ///< the data is from the current owner
  previous,  ///< the data is from the previous owner
  outdated,  ///< the data predates a snapshot restore, a rebuild or several changes of the owner
};

struct replica_status {
  member_id on;
  replica_freshness data = replica_freshness::none;
  replica_contents contents{};
  std::uint64_t loss_ms = 0;
  /// Maps the current uuid of each volume that the replica holds to the volume's uuid in the
  /// replica.
  string_map volumes{};
  std::string unusable{};       ///< why the instance cannot start from this replica at all
  std::string objection{};      ///< why only an operator can promote this replica
  bool is_last_resort = false;  ///< the replica's member is evacuated
  std::string caveat{};         ///< see `start_caveat`
  [[nodiscard]] const std::string& problem() const {
    return unusable.empty() ? objection : unusable;
  }
};

struct verdict {
  bool is_protected = false;  ///< the instance is supposed to run, and has `cluster.healing`
  /// The failover recreates the instance from its image, without its files.
  bool recreates = false;
  member_id target{};  ///< the member to fail over to; unset if no failover is possible
  std::uint64_t loss_ms = 0;
  std::string reason{};                    ///< why the instance cannot fail over
  std::vector<replica_status> replicas{};  ///< the instance's replicas, the best first
  bool is_misconfigured = false;           ///< the instance's own configuration prevents a failover
  bool is_last_resort = false;  ///< `target` is not in service, and no other member can be chosen
  [[nodiscard]] bool is_possible() const { return static_cast<bool>(target); }
};

verdict judge(const state_view& s, const instance& i, const facts& known, const outage& assumed);
/// Decides for instances that are lost at the same time whether each can fail over. Each decision
/// accounts for the resources of the instances that start before. The instances of several lost
/// members may fail over in any order, so each member's instances are judged as if they came last.
std::vector<verdict> judge_together(const state_view& s, const std::vector<instance>& all,
                                    const facts& known, const outage& assumed);
/// Returns whether the instance would still have as many replicas as it asks for, all usable for an
/// automatic failover, if only the members in `kept` kept their replicas.
bool has_enough_replicas(const state_view& s, instance i, const facts& known,
                         std::vector<member_id> kept);
/// Returns what the scheduler needs to choose among the replicas that allow an automatic failover.
scheduler::planned_move replica_move_of(const state_view& s, const instance& i, const verdict& v);
/// Makes the replica on the member `on` the first replica and the target of the verdict. Does
/// nothing unless the scheduler's rule accepts that replica.
void prefer_replica(const state_view& s, const instance& i, member_id on, verdict& v);
/// Returns whether a failover recreates the instance from its image, so that its verdict needs a
/// placement instead of replicas.
bool is_recreated(const state_view& s, const instance& i);
/// Returns why the member cannot use the shared disks of the instance now; empty if it can.
std::string shared_target_obstacle(const state_view& s, const instance& i, const member& on);

/// Converts a loss from milliseconds to seconds. Rounds up, so that a stated loss is never too
/// small.
constexpr std::uint64_t loss_seconds(std::uint64_t ms) { return (ms + 999) / 1000; }

}  // namespace muster::failover
