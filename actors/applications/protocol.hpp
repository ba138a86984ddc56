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
/// A worker has advanced all rollouts.
struct rollouts_advanced {
  std::chrono::milliseconds next_in{};
};
using rollouts_handle =
    caf::typed_actor<caf::reacts_to<check_applications>, caf::reacts_to<rollouts_advanced>,
                     caf::reacts_to<rollout_step_done>>;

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
/// A worker has read the processes and collected the output of the containers in one pool.
struct containers_polled {
  struct container {
    pid_t init = 0;
    std::string log_failure{};  ///< why the output could not be collected
  };
  std::string pool;
  std::map<object_id, container> all{};
};
/// A worker has tried to store the health and readiness of an instance.
struct health_stored {
  object_id instance;
};
/// A worker has tried to report that a container is unhealthy, and to restart the container.
struct unhealthy_handled {
  container_run of;
  bool is_reported = false;
};
using health_checks_handle =
    caf::typed_actor<caf::reacts_to<check_applications>, caf::reacts_to<health_probed>,
                     caf::reacts_to<readiness_probed>, caf::reacts_to<containers_polled>,
                     caf::reacts_to<health_stored>, caf::reacts_to<unhealthy_handled>>;

}  // namespace muster::workflows

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::check_applications)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::rollout_step_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::health_probed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::readiness_probed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::rollouts_advanced)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::containers_polled)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::health_stored)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::unhealthy_handled)
