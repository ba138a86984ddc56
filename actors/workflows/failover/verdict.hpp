#pragma once
#include "actors/workflows/failover/facts.hpp"
#include "schemas/state_view.hpp"

/// Can an instance fail over now, to which member, and losing how much? Status, metrics, warnings,
/// `what-if`, member removal and the failover itself all ask here. Pure.
namespace muster::failover {

/// The loss that a verdict assumes. The instance's owner is always lost.
struct outage {
  std::set<member_id> lost{};
  std::uint64_t silent_ms = 0;  ///< how long the owner has been silent; it wrote nothing since
  bool has_quorum = false;      ///< true if it is known that the others have one
  /// An operator asks: no fence, threshold or policy is needed, and any usable replica will do.
  bool is_requested = false;
};

/// How a replica's data relates to the instance's current files.
enum class lineage : unsigned char {
  none,      ///< no sync has completed
  current,   ///< from the current owner
  previous,  ///< from the previous owner
  outdated,  ///< from before a snapshot restore, a rebuild or several changes of the owner
};

struct replica_status {
  member_id on;
  lineage data = lineage::none;
  replica_contents contents{};
  std::uint64_t loss_ms = 0;
  /// For each volume that the replica holds: its uuid in the replica, by its uuid now.
  string_map volumes{};
  std::string unusable{};   ///< why the instance cannot start from it at all
  std::string objection{};  ///< why only an operator can promote it
  [[nodiscard]] const std::string& problem() const {
    return unusable.empty() ? objection : unusable;
  }
};

struct verdict {
  bool is_protected = false;  ///< it is to run, and has `cluster.healing`
  bool recreates = false;     ///< it starts from its image, without its files
  member_id target{};         ///< none: it cannot fail over
  std::uint64_t loss_ms = 0;
  std::string reason{};                    ///< why it cannot fail over
  std::vector<replica_status> replicas{};  ///< the best first
  [[nodiscard]] bool is_possible() const { return static_cast<bool>(target); }
};

verdict judge(const state_view& s, const instance& i, const facts& known, const outage& assumed);
/// Judges instances that are lost together. Each verdict counts with the starts before it. Lost
/// members fail over in any order, so each is judged as if it were the last.
std::vector<verdict> judge_together(const state_view& s, const std::vector<instance>& all,
                                    const facts& known, const outage& assumed);
/// Returns whether the instance keeps as many replicas for an automatic failover as it asks for, if
/// only the members in `kept` keep theirs.
bool has_enough_replicas(const state_view& s, instance i, const facts& known,
                         std::vector<member_id> kept);
/// Returns whether the instance's verdict needs a placement, not replicas.
bool is_recreated(const state_view& s, const instance& i);

/// Rounds up, so that a stated loss is never too small.
constexpr std::uint64_t loss_seconds(std::uint64_t ms) { return (ms + 999) / 1000; }

}  // namespace muster::failover
