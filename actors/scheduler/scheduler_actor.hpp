#pragma once
#include "actors/node/node.hpp"
#include "actors/scheduler/changed_rows.hpp"
#include "actors/scheduler/occupancy.hpp"
#include "actors/scheduler/scheduler_core.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <future>
#include <memory>

namespace muster::scheduler {

/// An instance that is to be created somewhere.
struct placement_wish {
  project_id project;
  std::string name;
  wish bounds;
  member_id target{};      ///< only this one may be chosen
  bool only_look = false;  ///< nothing will be created: no reservation, and all members are told of
  bool is_given_up = false;  ///< it was chosen for, and there will be no record
};

struct placement_order {
  placement_wish what;
  bool leader_cannot = false;  ///< it is of an older version: by what is known here
  std::promise<result<placement>> answer;
};
/// Somebody waits for a choice.
struct place_next {
  std::shared_ptr<placement_order> what;
};

/// Somebody plans with the members as they are, measured lately.
struct show_fleet {
  std::shared_ptr<std::promise<fleet>> answer;
  bool is_urgent = false;  ///< do not wait for a silent member's measurement
};

/// Many records have changed.
struct look_at_rows {};
/// Any record may be another.
struct rows_replaced {};

using scheduler_handle =
    caf::typed_actor<caf::reacts_to<place_next>, caf::reacts_to<show_fleet>,
                     caf::reacts_to<look_at_rows>, caf::reacts_to<rows_replaced>>;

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
  result<placement> choose(const placement_order& order);
  fleet show(bool is_urgent = false);
  void follow();
  void count_all();

private:
  void count(const state_view& s, const instance& row);
  void look_at_hosts();
  /// What members have and use now, if they tell it in time.
  void measure(std::chrono::milliseconds waits);

  scheduler_settings with_;
  occupancy taken_;
  std::map<object_id, load> profiles_;  ///< what each brings into the loads of its instances
  short_lists lists_;
  std::set<member_id> online_;
  bool are_hosts_old_ = true;
  std::map<member_id, measured> measured_;
  occupancy::clock::time_point measured_at_;
  std::future<std::map<member_id, measured>> measuring_;
};

struct scheduler_state {
  std::unique_ptr<scheduler> what;
  static inline const char* name = "scheduler";
};

/// The leader's chooses members for instances, one after the other; others say errc::not_leader.
/// Detached: it reads records.
scheduler_handle::behavior_type scheduler_actor(
    scheduler_handle::stateful_pointer<scheduler_state> self, scheduler_settings with);

}  // namespace muster::scheduler

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::place_next)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::show_fleet)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::look_at_rows)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::scheduler::rows_replaced)
