#pragma once
#include "actors/raft/log_writer.hpp"
#include "actors/raft/raft_messages.hpp"
#include "actors/reconcile/subscriptions.hpp"
#include "actors/scheduler/changed_rows.hpp"
#include "actors/scheduler/occupancy.hpp"
#include "actors/scheduler/placement_wish.hpp"
#include "actors/scheduler/protocol.hpp"
#include "actors/scheduler/scheduler_core.hpp"
#include "schemas/state_view.hpp"
#include "storage/threads/tasks.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <future>
#include <memory>

namespace muster::scheduler {

struct scheduler_settings {
  std::function<std::unique_ptr<state_view>()> view;
  std::function<std::set<member_id>()> online;
  std::function<bool()> leads;
  std::shared_ptr<changed_rows> changes;
  /// Asks every member that is online for what it has; waits a second for who does not answer.
  std::function<std::map<member_id, measured>()> measure;
  raft::stop_member stop;
};

/// Knows who takes what of which member, on every member, and chooses on the leader.
class scheduler {
public:
  explicit scheduler(scheduler_settings with) : with_(std::move(with)) {}
  /// @errors errc::not_leader
  result<placement> choose(const place_next& order);
  placement rank(const planned_move& move);
  /// Returns the members with the latest records and the last measurement.
  const fleet& show();
  measurement measure();
  void follow();
  void count_all();
  [[nodiscard]] string_map facts() const;

private:
  void count(const state_view& s, const instance& row);
  void look_at_hosts();
  placement place_with_devices(const placement_wish& what);
  void collect_measurement();

  scheduler_settings with_;
  occupancy taken_;
  std::map<object_id, load> profiles_;  ///< what each brings into the loads of its instances
  short_lists lists_;
  /// The host devices of the instances that `taken_` has reservations for.
  std::map<std::pair<project_id, std::string>, device_request> reserved_devices_;
  std::set<member_id> online_;
  bool are_hosts_old_ = true;
  std::map<member_id, measured> measured_;
  occupancy::clock::time_point measured_at_;
  std::shared_future<std::map<member_id, measured>> measuring_;
  storage::task<> measurer_;
};

struct scheduler_state {
  std::unique_ptr<scheduler> what;
  static inline const char* name = "scheduler";
};

/// The leader's chooses members for instances, one after the other; others say errc::not_leader.
/// Detached: it reads records.
scheduler_handle::behavior_type scheduler_actor(
    scheduler_handle::stateful_pointer<scheduler_state> self, scheduler_settings with);

/// These functions ask the actor, and block until it answers.
/// @errors errc::timed_out
result<placement> request_placement(const scheduler_handle& of, placement_wish what,
                                    bool leader_cannot);
result<fleet> request_fleet(const scheduler_handle& of, bool is_urgent);
/// The request overtakes the queued launches.
result<placement> request_ranking(const scheduler_handle& of, planned_move move,
                                  std::chrono::milliseconds timeout);
result<std::vector<shift>> request_balance(const scheduler_handle& of, balance_request request);

/// Subscribes the actor to the tables that it reads.
void subscribe(reconcile::subscriptions& to, const scheduler_handle& actor,
               const std::shared_ptr<changed_rows>& pending);

}  // namespace muster::scheduler
