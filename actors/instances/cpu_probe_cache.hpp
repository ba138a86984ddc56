#pragma once
#include "schemas/device_records.hpp"

#include <chrono>
#include <optional>

namespace muster::instances {

/// Remembers which processor QEMU has reported. Every device event, such as a container's start,
/// causes a survey of the host, so even a failed probe must not run QEMU each time.
class cpu_probe_cache {
public:
  using time_point = std::chrono::steady_clock::time_point;

  [[nodiscard]] bool is_probe_due(time_point now) const {
    constexpr std::chrono::minutes retry_after{10};
    const bool is_known = cpu_ && !cpu_->vendor.empty();
    return !probed_at_ || (!is_known && now >= *probed_at_ + retry_after);
  }
  /// @param cpu nothing if the probe has failed
  void record(std::optional<host_cpu> cpu, time_point now) {
    cpu_ = std::move(cpu);
    probed_at_ = now;
  }
  [[nodiscard]] bool was_probed() const { return probed_at_.has_value(); }
  [[nodiscard]] const std::optional<host_cpu>& cpu() const { return cpu_; }

private:
  std::optional<host_cpu> cpu_;
  std::optional<time_point> probed_at_;
};

}  // namespace muster::instances
