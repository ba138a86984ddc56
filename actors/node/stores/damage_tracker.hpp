#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/commands.hpp"

#include <atomic>
#include <mutex>
#include <optional>
#include <string>

namespace muster::node {

struct member_stores;

/// Knows whether this member's Raft log or state is damaged, and what the cluster has yet to learn
/// about that. Thread-safe.
class damage_tracker {
public:
  damage_tracker(std::string data_dir, member_id self, const member_stores& stores);

  [[nodiscard]] bool is_damaged() const { return is_repairing_ || is_state_lost_; }
  [[nodiscard]] bool is_repairing() const { return is_repairing_; }
  [[nodiscard]] bool is_state_lost() const { return is_state_lost_; }
  void set_repairing(bool is_repairing);
  /// Returns whether the state was lost before this call.
  bool end_state_loss() { return is_state_lost_.exchange(false); }

  /// Returns a clause such as "its Raft log is damaged (…)"; empty if nothing is damaged.
  [[nodiscard]] std::string description() const;
  /// Returns why the member serves no requests, and the way out.
  /// @param is_alone the member knows no other member
  [[nodiscard]] failure refusal(bool is_alone) const;
  [[nodiscard]] raise_warning repair_notice() const;

  /// Records durably that the lost state is about to be replaced.
  status record_replacement_of_lost_state();
  /// Records durably that a diverged state, which is kept in `file`, is about to be replaced.
  status record_replacement_of_diverged_state(const std::string& file);
  /// Returns the warning about a recorded replacement, unless another caller is raising it.
  std::optional<raise_warning> begin_report();
  void end_report(bool is_raised);

private:
  status record_replacement(const std::string& type, const std::string& message);

  const std::string data_dir_;
  const member_id self_;
  const bool is_needed_for_quorum_;  ///< in the configuration that the member has started with
  std::atomic<bool> is_repairing_;
  std::atomic<bool> is_state_lost_;
  mutable std::mutex lock_;  ///< guards the remaining fields
  std::string log_damage_;
  std::optional<raise_warning> unreported_;
  bool is_reporting_ = false;
};

}  // namespace muster::node
