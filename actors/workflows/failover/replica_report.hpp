#pragma once
#include "actors/workflows/context.hpp"

namespace muster::workflows {

/// The status, as shown to users, of an existing or planned replica of a local instance.
struct replica_report_entry {
  row_key of;
  std::string name;  ///< the instance's name
  std::string project;
  std::string replica_member;  ///< name of the replica member; empty if no member is assigned
  /// Age of the replica's data; absent if there is no complete replica.
  std::optional<std::uint64_t> age_ms{};
  std::uint64_t interval_ms = 0;
  std::string why{};        ///< why the replica is missing or outdated; empty: healthy
  std::uint64_t bytes = 0;  ///< size of the last sync
  std::uint64_t took_ms = 0;
  /// Returns whether the replica is old enough to be reported as late.
  [[nodiscard]] bool is_late() const {
    constexpr std::uint64_t intervals_most = 5;
    /// Extra time that allows for a first sync or a member's restart.
    constexpr std::uint64_t slack_ms = 30'000;
    return age_ms ? *age_ms > intervals_most * interval_ms + slack_ms : !why.empty();
  }
};
std::vector<replica_report_entry> local_replica_report(const context& ctx);

}  // namespace muster::workflows
