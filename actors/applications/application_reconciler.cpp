#include "actors/applications/application_reconciler.hpp"

#include "actors/raft/guarded.hpp"
#include "actors/workflows/rollouts/rollout.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::workflows {

namespace {

using namespace std::chrono_literals;

/// Raises or resolves the warnings about load balancer backends that name a missing application.
/// Returns false if a warning could not be stored.
bool report_dangling_backends(const context& ctx, const state_view& s) {
  bool is_stored = true;
  for (const auto& balancer : s.all<load_balancer>()) {
    std::string text;
    for (const auto& backend : balancer.backends)
      if (names_application(backend) && !application_of(s, balancer, backend))
        text = "The backend " + in_quotes(backend.name) + " of load balancer " + balancer.name +
               " names the profile " + in_quotes(backend.target_address.substr(1)) +
               ", which does not exist. Create the profile, or change the backend";
    if (text == open_warning(s, warning_type::backend_without_application, key_of(balancer)))
      continue;
    const auto by = internal_caller("application");
    const auto done = text.empty()
                          ? ctx.submit(by, settle_warning{warning_type::backend_without_application,
                                                          {},
                                                          key_of(balancer)})
                          : ctx.submit(by, raise_warning{warning_type::backend_without_application,
                                                         {},
                                                         key_of(balancer),
                                                         text,
                                                         severity::moderate});
    is_stored = is_stored && done.ok();
  }
  return is_stored;
}

/// Reconciles all applications while this member is the leader. Profiles are read again only after
/// the cluster state has changed.
class application_reconciler {
public:
  explicit application_reconciler(reconcile::workers workers) : workers_(std::move(workers)) {}

  /// Returns whether `reconcile` would do nothing.
  [[nodiscard]] bool is_idle(const context& ctx, std::uint64_t changes) const {
    return profiles_.empty() && (is_leader_with_quorum(ctx) ? read_at_ == changes : read_at_ == 0);
  }

  void finish_step(const rollout_step_done& m) {
    const auto at = rollouts_.find(m.application);
    if (at != rollouts_.end() && at->second.number == m.rollout)
      at->second.state.finish_step(m.how);
  }

  /// Advances the rollout of each application. Returns the time until the next call.
  std::chrono::milliseconds reconcile(const context& ctx,
                                      const reconcile::change_counter& changes) {
    if (!is_leader_with_quorum(ctx)) {
      read_at_ = 0;
      profiles_.clear();
      rollouts_.clear();
      return 1s;
    }
    if (!profiles_.empty() && !ctx.server().wait_readable()) return 1s;
    const auto count = changes->load();
    const bool has_changed = std::exchange(read_at_, count) != count;
    const bool was_empty = profiles_.empty();
    if (has_changed) read_profiles(ctx);
    if (profiles_.empty()) return 1s;
    // When the first application appears, act on it only in the next call, after `wait_readable`
    // has confirmed that the local cluster state is current.
    if (was_empty) return 1ms;
    for (const auto& [p, settings] : profiles_)
      if (auto& one = rollout_of(ctx, p.head.id); has_changed || !one.waits_for_change())
        one.reconcile(p, settings);
    return 250ms;
  }

private:
  struct numbered_rollout {
    std::uint64_t number;
    rollout state;
  };

  rollout& rollout_of(const context& ctx, object_id application) {
    if (const auto at = rollouts_.find(application); at != rollouts_.end()) return at->second.state;
    const auto start_step = [this, application,
                             number = ++rollouts_begun_](std::function<status()> step) {
      workers_.request(
          "step of application " + std::to_string(application.value),
          rollout_step_done{application, number,
                            fail(errc::refused, "internal error: see the log")},
          [=, step = std::move(step)] { return rollout_step_done{application, number, step()}; });
    };
    return rollouts_
        .emplace(application, numbered_rollout{rollouts_begun_, rollout(ctx, start_step)})
        .first->second.state;
  }

  void read_profiles(const context& ctx) {
    const auto s = ctx.server().local_view();
    if (!report_dangling_backends(ctx, *s)) read_at_ = 0;
    profiles_.clear();
    std::set<object_id> seen;
    for (auto& p : s->all<profile>()) {
      if (const auto settings = settings_of(p)) {
        seen.insert(p.head.id);
        profiles_.emplace_back(std::move(p), *settings);
      } else if (!open_warning(*s, warning_type::application_degraded, key_of(p)).empty()) {
        // The profile is no longer an application, so its warning is resolved. Its instances stay,
        // and are not reconciled any more.
        rollout(ctx).report(p, "");
        read_at_ = 0;  // makes the next call check that the warning is resolved
      }
    }
    std::erase_if(rollouts_, [&](const auto& one) { return !seen.contains(one.first); });
  }

  const reconcile::workers workers_;
  std::uint64_t rollouts_begun_ = 0;
  std::uint64_t read_at_ = 0;  ///< the change count at which `profiles_` was read
  std::vector<std::pair<profile, application_settings>> profiles_;
  std::map<object_id, numbered_rollout> rollouts_;
};

}  // namespace

rollouts_handle::behavior_type rollouts_actor(rollouts_handle::pointer self, const context* ctx,
                                              const raft::stop_member& stop,
                                              const reconcile::change_counter& changes,
                                              const reconcile::work_starter& start) {
  raft::stop_on_exception(self, "applications", stop);
  const reconcile::workers workers(self, "applications", reconcile::workers::one_for_each_object,
                                   start);
  // From `check_applications` to `rollouts_advanced`, only a worker uses the reconciler.
  const auto all = std::make_shared<application_reconciler>(workers);
  const auto finished = std::make_shared<std::vector<rollout_step_done>>();
  self->send(self, check_applications{});
  return {[=](check_applications) {
            for (const auto& step : std::exchange(*finished, {})) all->finish_step(step);
            if (all->is_idle(*ctx, *changes))
              return self->delayed_send(self, 1s, check_applications{});
            workers.request("rollouts", rollouts_advanced{1s},
                            [=] { return rollouts_advanced{all->reconcile(*ctx, changes)}; });
          },
          [=](rollouts_advanced m) { self->delayed_send(self, m.next_in, check_applications{}); },
          [=](const rollout_step_done& m) { finished->push_back(m); }};
}

reconcile::change_counter subscribe_rollouts(reconcile::subscriptions& to) {
  return to.count_changes({});
}

}  // namespace muster::workflows
