#pragma once
#include "schemas/basic/strong.hpp"

#include <optional>
#include <vector>

/// What is next for the replicas of an application. Pure.
namespace muster::workflows {

struct application_replica {
  object_id id;
  member_id on;
  bool is_current = false;  ///< of the version that is wanted
  bool serves = false;
  bool is_away = false;    ///< its member is offline: it does not count, and nothing is done to it
  bool is_broken = false;  ///< its files are lost
  bool leaves = false;
  bool is_overdue = false;  ///< it has had its time to serve, and is not waited for
};

struct renewal_step {
  bool adds = false;
  std::optional<object_id> retires{};
  bool operator==(const renewal_step&) const = default;
};

/// One that serves goes only while as many as are wanted serve without it. New versions come one
/// after the other, each when those before it serve.
renewal_step next_renewal_step(std::size_t wanted, std::vector<application_replica> all);

}  // namespace muster::workflows
