#pragma once
#include "actors/networks/drivers/network_driver.hpp"
#include "actors/networks/job.hpp"
#include "actors/networks/reconcile_scope.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <future>

/// Builds, checks and tears down the networks of this member. The actor only schedules jobs: one
/// for each network, one for the host's shared settings, and one for the DNS zones. The jobs run on
/// worker threads and report back by message.
namespace muster::networks {

struct networks_settings {
  member_access access;
  std::vector<network_driver> drivers = network_drivers();
  /// For tests of the scheduling: jobs run on the actor's thread, and there are no jobs for the
  /// host and the zones.
  bool is_simulated = false;
};

/// Message: the cluster state has changed. A sender that sets the promise `done` must first have
/// made sure that the local cluster state is current. `done` is fulfilled when the jobs for the
/// networks in `scope` have run. Its value is true if a warning was stored for every setting that
/// could not be applied.
struct records_changed {
  reconcile_scope scope{};
  std::shared_ptr<std::promise<bool>> done{};
  bool reports_host = false;
};
struct firewall_changed {};
struct start_jobs {
  bool is_periodic = false;
};
struct job_done {
  row_key key;
  job_result result;
};

using networks_handle =
    caf::typed_actor<caf::reacts_to<records_changed>, caf::reacts_to<firewall_changed>,
                     caf::reacts_to<start_jobs>, caf::reacts_to<job_done>>;

class job_scheduler;

struct networks_state {
  std::shared_ptr<job_scheduler> scheduler;
  bool is_start_due = false;  ///< a `start_jobs` message is pending
  static inline const char* name = "networks";
};

/// The networks actor. It runs on a thread of its own (detached), because it joins its worker
/// threads when it ends.
networks_handle::behavior_type networks_actor(
    networks_handle::stateful_pointer<networks_state> self, networks_settings with);

}  // namespace muster::networks

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::records_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::firewall_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::start_jobs)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::job_done)
