#pragma once
#include "schemas/basic/strong.hpp"

#include <optional>
#include <vector>

/// Decides the next step of an application's rollout. Pure.
namespace muster::workflows {

struct application_replica {
  object_id id;
  member_id on;
  bool is_current = false;  ///< of the version that is wanted
  bool serves = false;
  bool is_away = false;    ///< its member is offline, so nothing is done to it
  bool is_broken = false;  ///< its files are lost
  bool leaves = false;
  bool is_overdue = false;    ///< it has had its time to serve, and is not waited for
  bool is_displaced = false;  ///< its member is evacuated, or somebody has stopped it
  bool is_last_good = false;  ///< of the last other version that has served
};

struct rollout_policy {
  bool stops_first = false;  ///< a replica is deleted before its successor is created
  /// A replica holds data or an address that a successor needs. So it is not replaced while it is
  /// away or displaced.
  bool is_tied = false;
  bool has_last_good = false;  ///< replicas of the last good version can be created
  bool has_failed = false;     ///< the rollout of the wanted version has failed
  bool rolls_back = true;      ///< a failed stop-first rollout returns to the last good version
};

struct rollout_step {
  bool adds = false;
  std::optional<object_id> retires{};
  bool adds_last_good = false;  ///< with `adds`: of the last good version, not the wanted one
  bool operator==(const rollout_step&) const = default;
};

/// Replicas are replaced one at a time, each when the new ones before it serve. Unless the policy
/// stops first, a serving replica goes only while enough others serve.
rollout_step next_rollout_step(std::size_t wanted, std::vector<application_replica> all,
                               const rollout_policy& policy = {});

}  // namespace muster::workflows
