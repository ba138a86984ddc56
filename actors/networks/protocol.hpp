#pragma once
#include "actors/networks/job.hpp"
#include "actors/networks/reconcile_scope.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

/// The messages of the networks actor.
namespace muster::networks {

struct records_changed {
  reconcile_scope scope{};
  bool may_wait = false;  ///< only instances, their profiles and their addresses have changed
};
/// Schedules the jobs for the changes that have waited.
struct release_changes {};

/// Runs the jobs for the networks in `scope`, and replies when they have ended. The sender must
/// first have made sure that the local cluster state is current.
struct apply_records {
  reconcile_scope scope{};
  bool reports_host = false;
};
struct records_applied {
  bool is_reported = false;  ///< a warning was stored for every setting that could not be applied
};

struct firewall_changed {};
struct start_jobs {
  bool is_periodic = false;
};

struct job_done {
  row_key key;
  job_result result;
  /// The processor time to charge to the `reconcile_budget`; zero for periodic and awaited runs.
  std::chrono::nanoseconds cost{};
};

using networks_handle =
    caf::typed_actor<caf::replies_to<apply_records>::with<records_applied>,
                     caf::reacts_to<records_changed>, caf::reacts_to<firewall_changed>,
                     caf::reacts_to<start_jobs>, caf::reacts_to<job_done>,
                     caf::reacts_to<release_changes>>;

}  // namespace muster::networks

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::records_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::firewall_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::start_jobs)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::job_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::apply_records)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::records_applied)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::release_changes)
