#include "actors/workflows/members/member_return.hpp"

#include "actors/reconcile/job_failures.hpp"
#include "actors/workflows/failover/start_obstacles.hpp"
#include "actors/workflows/members/evacuation.hpp"
#include "actors/workflows/members/maintenance.hpp"
#include "actors/workflows/members/restoration.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

/// How long a returned member must stay up before it gets its instances back, so that a member that
/// keeps failing gets none.
constexpr auto stable_after = std::chrono::seconds(30);
/// How long a failback waits for the member's pools and networks.
constexpr auto ready_within = std::chrono::minutes(10);

/// Returns whether the member has the pools and networks of the instances that are to move back.
bool is_ready_for_failback(const state_view& s, const member& me) {
  using enum failover::obstacle_kind;
  return std::ranges::all_of(instances_to_restore(s, me.id()), [&](const instance& i) {
    return failover::first_text(failover::record_obstacles(s, i, me), {pool, host_defect, network})
        .empty();
  });
}

class member_return {
public:
  explicit member_return(const context& ctx) : ctx_(ctx) {}

  void reconcile() {
    auto me = own_record();
    if (!me || me->state != member_state::returned) up_since_.reset();
    if (me) resolve_failback_warning(*me);
    if (!me || me->state == member_state::created ||
        (me->state == member_state::evacuated && !is_lost(*me)))
      return;
    // Without a quorum, the member's record may be outdated.
    if (!ctx_.server().wait_readable()) return up_since_.reset();
    me = own_record();
    const auto done = me ? advance(*me) : ok();
    reconcile::record_job({"change the state of the cluster member"}, done,
                          std::chrono::minutes(1));
    const auto error = done ? "" : done.error().detail;
    if (std::exchange(last_error_, error) != error && !done)
      ctx_.log("warning", "Failed to change the state of this cluster member: " + error);
  }

private:
  [[nodiscard]] std::optional<member> own_record() const {
    const auto me = ctx_.server().acting();
    return me ? me->view->row<member>({}, {me->self.value}) : std::nullopt;
  }

  void resolve_failback_warning(const member& me) const {
    const auto s = ctx_.server().local_view();
    const auto about = s->referring<warning>(by_subject(key_of(me)));
    const auto is_open = [](const warning& w) {
      return w.type == warning_type::failback_failed && w.status != warning_status::resolved;
    };
    if (std::ranges::any_of(about, is_open) && instances_to_restore(*s, me.id()).empty())
      ignore_error(ctx_.submit(internal_caller("member-return"),
                               settle_warning{warning_type::failback_failed, me.id(), key_of(me)}),
                   "the next pass tries again");
  }

  static status result_of(const result<node::operation>& begun) {
    return begun || begun.error().code == errc::conflict
               ? ok()
               : status(begun.error());  // a conflict means that the operation is already running
  }

  status advance(const member& me) {
    const auto by = internal_caller("member-return");
    if (me.state == member_state::evacuating) return result_of(evacuate(ctx_, by, me, ""));
    if (me.state == member_state::restoring) return result_of(restore(ctx_, by, me, false));
    const auto s = ctx_.server().local_view();
    if (!supports(*s, feature::member_return)) return ok();
    if (is_lost(me)) {
      const auto before = state_before_loss(me);
      return change_own_state(ctx_, by, me.state,
                              before == member_state::created ? member_state::returned : before);
    }
    if (me.state != member_state::returned) return ok();
    if (!up_since_) up_since_ = clock::now();
    if (clock::now() - *up_since_ < stable_after) return ok();
    const auto config = s->only<server_config>().value_or(server_config{}).config;
    if (units::is_true(value_in(config, "cluster.healing_failback")))
      return is_ready_for_failback(*s, me) || clock::now() - *up_since_ > ready_within
                 ? result_of(restore(ctx_, by, me, false))
                 : ok();
    return change_own_state(ctx_, by, me.state, member_state::created);
  }

  const context& ctx_;
  std::optional<clock::time_point> up_since_;
  std::string last_error_;
};

}  // namespace

periodic_settings make_member_return(const context& ctx, raft::stop_member stop) {
  const auto look = [state = std::make_shared<member_return>(ctx)] {
    state->reconcile();
    return std::chrono::milliseconds(1000);
  };
  return {"member-return", look, std::move(stop)};
}

}  // namespace muster::workflows
