#pragma once
#include "actors/applications/readiness.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

/// The messages of the two actors for applications: the rollouts on the leader, and the health
/// checks on each member.
namespace muster::workflows {

/// Timer message of both actors.
struct check_applications {};

struct rollout_step_done {
  object_id application;
  std::uint64_t rollout = 0;  ///< distinguishes the rollouts of successive leaderships
  status how = ok();
};
using rollouts_handle =
    caf::typed_actor<caf::reacts_to<check_applications>, caf::reacts_to<rollout_step_done>>;

/// One run of a container, from its start to its exit.
struct container_run {
  object_id instance;
  std::uint64_t number = 0;
};
struct health_probed {
  container_run of;
  status how = ok();
};
struct readiness_probed {
  container_run of;
  readiness found;
};
/// A run becomes unhealthy at most once before it recovers, which bounds the restarts.
struct restart_done {};
using health_checks_handle =
    caf::typed_actor<caf::reacts_to<check_applications>, caf::reacts_to<health_probed>,
                     caf::reacts_to<readiness_probed>, caf::reacts_to<restart_done>>;

}  // namespace muster::workflows

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::check_applications)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::rollout_step_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::health_probed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::readiness_probed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::restart_done)
