#pragma once
#include "schemas/basic/strong.hpp"

#include <optional>
#include <vector>

/// Decides the next step of an application's rollout. Does no I/O.
namespace muster::workflows {

struct application_replica {
  object_id id;
  member_id on;
  bool is_current = false;  ///< the replica has the wanted version
  bool serves = false;
  bool is_member_offline =
      false;               ///< the replica's member is offline, so the replica is left alone
  bool is_broken = false;  ///< the replica's files are lost
  bool is_retiring = false;
  bool is_overdue = false;  ///< the replica did not serve in time, and is not waited for any longer
  /// The replica's member is evacuated, or a user has stopped the replica.
  bool is_displaced = false;
  /// The replica has the last good version: the most recent earlier version whose replicas served.
  bool is_last_good = false;
};

struct rollout_policy {
  bool stops_first = false;  ///< a replica is deleted before its successor is created
  /// Whether a replica holds data or an address that its successor needs. Such a replica is not
  /// replaced while it is away or displaced.
  bool holds_exclusive_resources = false;
  bool has_last_good = false;  ///< replicas of the last good version can be created
  bool has_failed = false;     ///< the rollout of the wanted version has failed
  /// If a rollout that stops replicas before replacing them fails, it returns to the last version
  /// that worked.
  bool rolls_back = true;
};

struct rollout_step {
  bool adds = false;
  std::optional<object_id> retires{};
  /// With `adds`: the new replica gets the last good version instead of the wanted version.
  bool adds_last_good = false;
  bool operator==(const rollout_step&) const = default;
};

/// Returns the next step towards `wanted` replicas of the wanted version. Replicas are replaced one
/// at a time, each after the earlier replacements serve. Unless the policy is stop-first, a serving
/// replica is retired only while enough others serve.
rollout_step next_rollout_step(std::size_t wanted, std::vector<application_replica> all,
                               const rollout_policy& policy = {});

}  // namespace muster::workflows
