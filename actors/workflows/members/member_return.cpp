#include "actors/workflows/members/member_return.hpp"

#include "actors/reconcile/job_failures.hpp"
#include "actors/workflows/members/evacuation.hpp"
#include "actors/workflows/members/maintenance.hpp"
#include "actors/workflows/members/restoration.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"

namespace muster::workflows {

namespace {

/// How long a returned member must stay up before it gets its instances back, so that a member that
/// keeps failing gets none.
constexpr auto stable_after = std::chrono::seconds(30);

class member_return {
public:
  explicit member_return(const context& ctx) : ctx_(ctx) {}

  void reconcile() {
    auto me = own_record();
    if (!me || me->state != member_state::returned) up_since_.reset();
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
      return result_of(restore(ctx_, by, me, false));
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
