#include "actors/workflows/applications/application_reconciler.hpp"

#include "actors/workflows/applications/rollout.hpp"
#include "schemas/basic/quotes.hpp"

namespace muster::workflows {

namespace {

using namespace std::chrono_literals;
constexpr const char* backend_dangles = "Load balancer backend names no application";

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
    if (text == open_warning(s, backend_dangles, key_of(balancer))) continue;
    const auto by = internal_caller("application");
    const auto done =
        text.empty()
            ? ctx.submit(by, settle_warning{backend_dangles, {}, key_of(balancer)})
            : ctx.submit(by, raise_warning{
                                 backend_dangles, {}, key_of(balancer), text, severity::moderate});
    is_stored = is_stored && done.ok();
  }
  return is_stored;
}

/// Reconciles all applications while this member is the leader. Profiles are read again only after
/// the cluster state has changed.
class application_reconciler {
public:
  /// Advances the rollout of each application. Returns the time until the next call.
  std::chrono::milliseconds reconcile(const context& ctx) {
    if (!is_leader_with_quorum(ctx)) {
      *this = {};
      return 1s;
    }
    if (!profiles_.empty() && !ctx.server().wait_readable()) return 1s;
    const bool has_changed = ctx.server().local_view()->applied() != read_at_;
    const bool was_empty = profiles_.empty();
    if (has_changed) read_profiles(ctx);
    if (profiles_.empty()) return 1s;
    // When the first application appears, act on it only in the next call, after `wait_readable`
    // has confirmed that the local cluster state is current.
    if (was_empty) return 1ms;
    for (const auto& [p, settings] : profiles_)
      if (auto& one = rollouts_.try_emplace(p.head.id, ctx).first->second;
          has_changed || !one.waits_for_change())
        one.reconcile(p, settings);
    return 250ms;
  }

private:
  void read_profiles(const context& ctx) {
    const auto s = ctx.server().local_view();
    read_at_ = report_dangling_backends(ctx, *s) ? s->applied() : log_index{};
    profiles_.clear();
    std::set<object_id> seen;
    for (auto& p : s->all<profile>()) {
      if (const auto settings = settings_of(p)) {
        seen.insert(p.head.id);
        profiles_.emplace_back(std::move(p), *settings);
      } else if (!open_warning(*s, application_degraded_warning, key_of(p)).empty()) {
        // The profile is no longer an application, so its warning is resolved. Its instances stay,
        // and are not reconciled any more.
        rollout(ctx).report(p, "");
        read_at_ = {};  // makes the next call check that the warning is resolved
      }
    }
    std::erase_if(rollouts_, [&](const auto& one) { return !seen.contains(one.first); });
  }

  log_index read_at_;
  std::vector<std::pair<profile, application_settings>> profiles_;
  std::map<object_id, rollout> rollouts_;
};

}  // namespace

periodic_settings make_application_reconciler(const context& ctx, raft::stop_member stop) {
  const auto all = std::make_shared<application_reconciler>();
  const auto look = [&ctx, all] { return all->reconcile(ctx); };
  return {"applications", look, std::move(stop)};
}

}  // namespace muster::workflows
