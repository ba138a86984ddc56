#pragma once
#include "actors/networks/drivers/network_driver.hpp"
#include "actors/networks/job.hpp"
#include "actors/networks/protocol.hpp"
#include "actors/networks/reconcile_budget.hpp"
#include "actors/networks/reconcile_scope.hpp"
#include "actors/reconcile/subscriptions.hpp"

#include <caf/typed_actor.hpp>

/// Builds, checks and tears down the networks of this member. The actor only schedules jobs: one
/// for each network, one for the host's shared settings, one for BGP, and one for the DNS zones.
/// The jobs run on worker threads and report back by message.
namespace muster::networks {

struct networks_settings {
  member_access access;
  std::vector<network_driver> drivers = network_drivers();
  /// For tests of the scheduling: jobs run on the actor's thread, and there are no jobs for the
  /// host and the zones.
  bool is_simulated = false;
};

class job_scheduler;

struct networks_state {
  std::shared_ptr<job_scheduler> scheduler;
  bool is_start_due = false;  ///< a `start_jobs` message is pending
  reconcile_budget budget;
  std::optional<reconcile_scope> waiting;  ///< set while a `release_changes` message is pending
  static inline const char* name = "networks";
};

/// The networks actor. It runs on a thread of its own (detached), because it joins its worker
/// threads when it ends.
networks_handle::behavior_type networks_actor(
    networks_handle::stateful_pointer<networks_state> self, networks_settings with);

/// Subscribes the actor to the tables that it reads.
void subscribe(reconcile::subscriptions& to, const networks_handle& actor);

/// Returns the scope that the changes affect, or nothing if they affect no network.
std::optional<reconcile_scope> scope_of(const row_changes& changes, bool with_profiles = true);

}  // namespace muster::networks
