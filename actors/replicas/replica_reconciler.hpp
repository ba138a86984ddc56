#pragma once
#include "actors/raft/log_writer.hpp"
#include "actors/reconcile/subscriptions.hpp"
#include "actors/replicas/protocol.hpp"
#include "actors/replicas/sync_schedule.hpp"

#include <caf/typed_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <vector>

namespace muster::replicas {

struct replica_settings {
  std::function<const std::vector<sync_stream>&()> streams;
  /// Checks one group of idle instances; blocks the calling thread.
  std::function<void(const std::vector<sync_stream>&)> check_idle;
  std::function<void(const sync_stream&)> sync;  ///< runs one sync; blocks the calling thread
  /// Maintains the replicas that are stored on this member; blocks the calling thread.
  std::function<void()> maintain;
  /// Starts long-running work. If empty, each task gets its own thread.
  std::function<void(std::function<void()>)> begin_work{};
  raft::stop_member stop;
  std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

struct replicas_state {
  sync_schedule schedule;
  std::chrono::steady_clock::time_point next_maintenance;
  bool is_maintaining = false;
  static inline const char* name = "replicas";
};

/// The actor that starts syncs as `sync_schedule` decides, and maintains the replicas that this
/// member holds.
replicas_handle::behavior_type replica_reconciler(
    replicas_handle::stateful_pointer<replicas_state> self, replica_settings with);

class context;
/// Returns the replica reconciler's settings for a running member.
/// @param finish_moves completes interrupted moves before unneeded replicas are deleted
replica_settings make_replica_settings(const context& ctx, const reconcile::change_counter& changes,
                                       std::function<void()> finish_moves, raft::stop_member stop);

/// Returns a counter of the changes to the tables whose records the actor caches.
reconcile::change_counter subscribe_replicas(reconcile::subscriptions& to);

}  // namespace muster::replicas
