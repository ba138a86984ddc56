#pragma once
#include <algorithm>
#include <chrono>

namespace muster::networks {

/// Limits the processor time that goes into following changes of instances. Each pass reads all
/// instances of a network, so a pass for every change would make a mass start quadratic. Occasional
/// changes are followed at once.
class reconcile_budget {
public:
  using clock = std::chrono::steady_clock;

  void spend(clock::duration processor_time, clock::time_point now) {
    repaid_at_ = std::min(std::max(repaid_at_, now) + repayment_factor * processor_time,
                          now + credit + delay_max);
  }
  /// Returns how long to collect changes before the next pass.
  [[nodiscard]] clock::duration delay(clock::time_point now) const {
    return std::max(repaid_at_ - credit - now, clock::duration::zero());
  }

private:
  static constexpr int repayment_factor = 50;       ///< 2 % of a core
  static constexpr std::chrono::seconds credit{5};  ///< 100 ms of processor time
  static constexpr std::chrono::milliseconds delay_max{500};
  clock::time_point repaid_at_;
};

}  // namespace muster::networks
