#pragma once
#include "actors/node/local_member.hpp"
#include "actors/usage/history_files.hpp"
#include "actors/usage/kernel_counters.hpp"
#include "storage/threads/published.hpp"

namespace muster::usage {

struct current_usage {
  std::optional<capacity> cpu{};  ///< in millionths of a CPU; known from the second reading on
  capacity memory{};
  capacity storage{};
  std::vector<std::string> full_pools{};
  std::map<row_key, point> instances{};  ///< the last step of each running instance
  std::string problem{};                 ///< why the last step was not stored
};

/// Samples this member and its running instances, and stores the samples. Needs no quorum.
class recorder {
public:
  recorder(const node::local_member& server, const instances::instance_drivers& drivers);

  /// Takes the readings that are due, and returns the delay until the next call. Only one thread
  /// calls this function.
  std::chrono::milliseconds reconcile();
  [[nodiscard]] std::shared_ptr<const current_usage> current() const { return current_.load(); }
  [[nodiscard]] const history_files& history() const { return history_; }

private:
  void finish_step(const counter_reading& host, std::uint64_t end_s, current_usage& now);

  const node::local_member& server_;
  const instances::instance_drivers& drivers_;
  history_files history_;
  storage::published<const current_usage> current_{std::make_shared<current_usage>()};
  std::optional<counter_reading> last_reading_;
  std::uint64_t step_start_s_ = 0;
  /// The readings at the start of the step, by subject and process. A restart resets the counters
  /// of an instance.
  std::map<std::pair<std::uint64_t, pid_t>, counter_reading> baselines_;
};

}  // namespace muster::usage
