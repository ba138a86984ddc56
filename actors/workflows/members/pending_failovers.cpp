#include "actors/workflows/members/pending_failovers.hpp"

#include "actors/fence/lease.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/workflows/members/healing.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/intent.hpp"

namespace muster::workflows {

namespace {

class pending_failovers {
public:
  explicit pending_failovers(const context& ctx) : ctx_(ctx) {}

  void reconcile() {
    const auto all = ctx_.server().leader() == ctx_.server().self()
                         ? ctx_.server().local_view()->all<pending_failover>()
                         : std::vector<pending_failover>{};
    // Only this process's own clock proves that a lease is over, so a new leader restarts the wait.
    std::map<std::pair<object_id, log_index>, clock::time_point> seen;
    for (const auto& one : all) {
      const std::pair key(one.head.id, one.head.created);
      seen[key] = seen_.contains(key) ? seen_.at(key) : clock::now();
    }
    seen_ = std::move(seen);
    for (const auto& one : all) {
      const std::chrono::milliseconds wait(fence::silence_ms(one.lease_ms));
      if (one.lease_ms == 0)
        promote(one);
      else if (clock::now() >= seen_.at({one.head.id, one.head.created}) + wait)
        store({one.head, 0, one.awaits_leader});
    }
  }

private:
  void store(const pending_failover& next) const {
    ignore_error(ctx_.submit(internal_caller("healing"), store_progress{next}),
                 "the next pass tries again");
  }

  /// Tries once. The instance then awaits an operator, as its problem says.
  void promote(const pending_failover& pending) const {
    const auto s = ctx_.server().local_view();
    for (const auto& i : s->referring<instance>(by_id(table::instance, pending.head.id))) {
      if (!awaits_promotion(i) || fence::is_failover_suspended(*s)) continue;
      const auto waited_ms = wall_ms() - std::min(wall_ms(), pending.head.created_ms);
      if (const auto done = promote_after_removal(ctx_, i, waited_ms); !done)
        ctx_.log("warning", "Instance " + i.name + " does not fail over: " + done.error().detail);
    }
    if (ctx_.server().local_view()->get(key_of(pending))) store({pending.head});
  }

  const context& ctx_;
  std::map<std::pair<object_id, log_index>, clock::time_point> seen_;
};

}  // namespace

periodic_settings make_pending_failovers(const context& ctx, raft::stop_member stop) {
  const auto pass = [state = std::make_shared<pending_failovers>(ctx)] {
    state->reconcile();
    return std::chrono::milliseconds(500);
  };
  return {"pending failovers", pass, std::move(stop)};
}

}  // namespace muster::workflows
