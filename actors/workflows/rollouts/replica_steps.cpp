#include "actors/workflows/rollouts/replica_steps.hpp"

#include "actors/node/secrets.hpp"
#include "actors/state/rules.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/networks/applied_changes.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/projects/emptying.hpp"
#include "actors/workflows/rollouts/data_placement.hpp"
#include "actors/workflows/rollouts/rollout.hpp"
#include "actors/workflows/rollouts/succession.hpp"
#include "schemas/applications.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/relations/mac_patterns.hpp"
#include "storage/threads/waits.hpp"

namespace muster::workflows {

namespace {

result<member> place_replica(const context& ctx, const state_view& s, const profile& p,
                             const application_revision& latest,
                             const std::vector<instance>& others, instance& next) {
  next.name = new_replica_name(p);
  next.uuid = with_mac_pattern(s, next.head.project, node::make_uuid({0}));
  auto unsuitable = unsuitable_members(s, p, latest, others, next);
  MUSTER_TRY(unsuitable);
  placement_options request;
  request.unsuitable = *std::move(unsuitable);
  request.start = true;
  auto chosen = choose_member(ctx, internal_caller("application"), s, next, request);
  if (chosen && std::ranges::count(request.unsuitable, chosen->id()) != 0)
    return fail(errc::refused, "The placement scriptlet has chosen the member " + chosen->name +
                                   ", where a replica's volume or port is not available");
  return chosen;
}

}  // namespace

bool has_never_run(const instance& replica) {
  return replica.status == instance_status::stopped && replica.wanted == power::stopped &&
         value_in(replica.config, health_key) == "new";
}

status add_replica(const context& ctx, const caller& by, const profile& p,
                   const application_revision& from, const application_revision& latest) {
  const auto s = ctx.server().local_view();
  auto next = replica_from(*s, p, from);
  MUSTER_TRY(next);
  const auto to = place_replica(ctx, *s, p, latest, replicas_of(*s, p), *next);
  return to ? create_on(ctx, by, *std::move(next), *to, true) : to.error();
}

status check_successor(const context& ctx, const profile& p, const application_revision& latest,
                       const instance& predecessor) {
  const auto s = ctx.server().local_view();
  auto others = replicas_of(*s, p);
  std::erase_if(others, [&](const instance& i) { return i.head.id == predecessor.head.id; });
  auto next = replica_from(*s, p, latest);
  // The scheduler is not asked, because it would still count the memory and disk of the replica
  // that is to be replaced.
  const auto unsuitable = next ? unsuitable_members(*s, p, latest, others, *next) : next.error();
  if (unsuitable) return ok();
  return fail(unsuitable.error().code,
              predecessor.name + " is not replaced. " + unsuitable.error().detail);
}

status retire_replica(const context& ctx, const caller& by, const instance& replica,
                      std::chrono::seconds drain, std::uint64_t successor) {
  const auto s = ctx.server().local_view();
  if (auto may = check_protection(*s, replica); !may)
    return fail(may.error().code, "Cannot delete the replica " + replica.name +
                                      ": unset its security.protection.delete");
  MUSTER_TRY(
      edit_config(ctx, by, key_of(replica),
                  {{replica_leaves_key, "true"},
                   {replica_successor_key, successor == 0 ? "" : std::to_string(successor)}}));
  (void)wait_for_networks(ctx, networks::reconcile_scope::of(replica.head.project, false));
  if (replica.status == instance_status::running)
    storage::pause(drain, "the connections of a replica to drain");
  return request_replica_reconcile(ctx, by, replica);
}

result<bool> pin_earlier_replica(const context& ctx, const std::vector<instance>& replicas,
                                 const application_revision& revision) {
  for (const auto& replica : replicas) {
    if (revision.number() == 0 || replica.config.contains(replica_revision_key) ||
        !has_version(replica, revision))
      continue;
    auto pinned = replica;
    pin_to(pinned, revision);
    const auto done = ctx.submit(internal_caller("application"),
                                 replace_object{std::move(pinned), replica.head.modified});
    if (done || done.error().code == errc::changed) return true;
    return fail(done.error().code,
                "Failed to store the revision of " + replica.name + ": " + done.error().detail);
  }
  return false;
}

status reconcile_replica(const context& ctx, const caller& by, const row_key& key) {
  const auto now = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(now);
  const auto i = now->state->row<instance>(key.project, key.id);
  if (!i || !i->config.contains(replica_of_key)) return ok();
  if (!i->config.contains(replica_leaves_key))
    return has_never_run(*i) ? ensure_running(ctx, by, *i) : ok();
  if (i->config.contains(replica_successor_key)) return replace_in_place(ctx, by, *i);
  const auto timeout_s = instances::shutdown_patience_s(expand(*now->state, *i).config);
  ignore_error(ctx.order(by, key, instances::orders::stop{false, timeout_s}),
               "the deletion stops the replica by force");
  return force_delete_instance(ctx, by, key);
}

status request_replica_reconcile(const context& ctx, const caller& by, const instance& replica) {
  if (replica.owner == ctx.server().self()) return reconcile_replica(ctx, by, key_of(replica));
  const auto owner = ctx.server().local_view()->row<member>({}, {replica.owner.value});
  return ctx.peers().call(by, owner.value_or(member{}),
                          calls::reconcile_application{rpc::ref_of(replica)});
}

bool waits_for_successor(const state_view& s, const instance& i, const evacuation_step& step) {
  if (!step.must_move && step.reason.empty()) return false;
  const auto application = application_managing(s, i);
  return application && supports(s, feature::movable_applications) &&
         !exclusive_resources_of(s, *application, i).has_any() && check_protection(s, i);
}

namespace {

/// Returns how the wait for the replacement of a replica ends, or nothing while the wait continues.
std::optional<status> replacement_outcome(const state_view& s, const instance& replica,
                                          clock::duration waited) {
  // The application's warning is ignored for this long at first, because it may still describe the
  // situation before the evacuation.
  constexpr std::chrono::seconds for_new_warning{2};
  const auto now = s.row<instance>(replica.head.project, replica.head.id);
  if (!now) return ok();
  const auto application = application_managing(s, *now);
  const auto settings = application ? settings_of(*application) : std::nullopt;
  if (!application || !settings)
    return fail(errc::refused, "the instance is no longer a replica of an application");
  const auto revisions = revisions_of(s, *application);
  const auto problem = open_warning(s, warning_type::application_degraded, key_of(*application));
  // A warning about a failed rollout does not prevent the replacement, because new replicas are
  // then created from the last revision that worked.
  const bool is_about_rollout = !revisions.empty() && !revisions.back().failure.empty() &&
                                problem.find(revisions.back().failure) != std::string::npos;
  const bool is_retired = now->config.contains(replica_leaves_key);
  if (!problem.empty() && !is_about_rollout && !is_retired && waited > for_new_warning)
    return fail(errc::refused, problem);
  const auto to_stop = std::chrono::seconds(instances::shutdown_patience_s(expand(s, *now).config));
  const auto each = settings->timeout + settings->drain + to_stop;
  const auto here = std::ranges::count(replicas_of(s, *application), now->owner, &instance::owner);
  if (waited > each * here)
    return fail(errc::timed_out, "timed out waiting for a replacement replica to become ready");
  return std::nullopt;
}

}  // namespace

status await_replacement(const context& ctx, const instance& replica) {
  const auto began = clock::now();
  std::optional<status> outcome;
  // The timeout follows the application's current settings, so `replacement_outcome` checks it.
  MUSTER_TRY(ctx.wait_until(
      clock::time_point::max(), "the replacement of the replica " + replica.name, [&] {
        outcome = replacement_outcome(*ctx.server().local_view(), replica, clock::now() - began);
        return outcome.has_value();
      }));
  return outcome.value_or(ok());
}

}  // namespace muster::workflows
