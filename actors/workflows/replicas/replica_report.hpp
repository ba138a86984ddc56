#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// A replica that an instance of this member has, or is to have.
struct shown_replica {
  row_key of;
  std::string name;  ///< the instance's name
  std::string project;
  std::string holder;                     ///< empty: no replica member is assigned
  std::optional<std::uint64_t> age_ms{};  ///< none: there is no complete replica
  std::uint64_t interval_ms = 0;
  std::string why{};        ///< why the replica is missing or outdated; empty: healthy
  std::uint64_t bytes = 0;  ///< size of the last sync
  std::uint64_t took_ms = 0;
  /// Returns whether the replica is old enough to be reported as late.
  [[nodiscard]] bool is_late() const {
    constexpr std::uint64_t intervals_most = 5;
    constexpr std::uint64_t slack_ms = 30'000;  ///< for a first sync or a member's restart
    return age_ms ? *age_ms > intervals_most * interval_ms + slack_ms : !why.empty();
  }
};
std::vector<shown_replica> local_replica_report(const context& ctx);

}  // namespace muster::workflows
