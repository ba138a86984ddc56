#include "actors/workflows/rollouts/succession.hpp"

#include "actors/node/secrets.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/state/rules.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/revisions/exclusive_resources.hpp"
#include "actors/workflows/revisions/revisions.hpp"
#include "actors/workflows/rollouts/data_placement.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

/// Returns the record of the successor, which is meant to run.
result<instance> successor_of(const state_view& s, const instance& replica) {
  const auto application = application_managing(s, replica);
  const auto number = units::number(value_in(replica.config, replica_successor_key));
  const auto revision = application && number
                            ? s.row<application_revision>({application->head.id.value}, {*number})
                            : std::nullopt;
  if (!revision)
    return fail(errc::changed, "The application of " + replica.name + " has changed meanwhile");
  const auto fresh = replica_from(s, *application, *revision);
  MUSTER_TRY(fresh);
  auto next = replica;
  next.name = new_replica_name(*application);
  next.architecture = fresh->architecture;
  next.image_fingerprint = fresh->image_fingerprint;
  next.config = fresh->config;
  next.devices = fresh->devices;
  next.profiles = fresh->profiles;
  for (const char* key : {fence::guarded_key, origin_key})
    if (replica.config.contains(key)) next.config[key] = replica.config.at(key);
  next.tree = "tree-" + node::make_uuid({0});
  next.last_used_ms = 0;
  next.resume = power::running;
  return next;
}

/// Resolves the warnings about the predecessor's program, which the successor would inherit.
status settle_program_warnings(const context& ctx, const caller& by, const instance& replica) {
  for (const auto& w : ctx.server().local_view()->referring<warning>(by_subject(key_of(replica))))
    for (const char* type : {warning_type::application_exits, warning_type::application_unhealthy,
                             warning_type::start_failed, warning_type::instance_crashed})
      if (w.type == type && w.status != warning_status::resolved)
        MUSTER_TRY(ctx.submit(by, settle_warning{type, w.location, w.about}));
  return ok();
}

}  // namespace

std::string new_replica_name(const profile& application) {
  constexpr std::size_t stem_max = 50;
  const auto stem = application.name.substr(0, stem_max) + "-";
  return (state::is_valid_instance_name(stem + "0") ? stem : "replica-") + node::random_hex(3);
}

bool is_replaced_in_place(const state_view& s, const profile& application,
                          const application_revision& from, const application_revision& latest,
                          const instance& replica) {
  if (!supports(s, feature::lasting_replicas) || replica.holders.empty() ||
      replica.status == instance_status::error || !holds_application_data(s, replica))
    return false;
  const auto next = replica_from(s, application, from);
  if (!next || next->type != replica.type || next->architecture != replica.architecture ||
      root_pool_of(expand(s, *next).devices) != root_pool_of(expand(s, replica).devices))
    return false;
  auto others = replicas_of(s, application);
  std::erase_if(others, [&](const instance& i) { return i.head.id == replica.head.id; });
  const auto unsuitable = unsuitable_members(s, application, latest, others, *next);
  return unsuitable && std::ranges::count(*unsuitable, replica.owner) == 0;
}

status replace_in_place(const context& ctx, const caller& by, const instance& replica) {
  const auto alone = ctx.replicas().begin_move(replica.head.id);
  if (!alone) return fail(errc::busy, replica.name + " is being moved or replaced already");
  MUSTER_TRY(successor_of(*ctx.server().local_view(), replica));
  MUSTER_TRY(complete_arrival(ctx, by, replica, false));
  MUSTER_TRY(stop_briefly(ctx, by, replica));
  fault_point("succession.after_stop");
  MUSTER_TRY(settle_program_warnings(ctx, by, replica));
  // The health checker and the fence also write to the record, which makes the change fail.
  constexpr int attempts_max = 5;
  for (int attempt = 1;; ++attempt) {
    const auto now = replicas::find_instance(ctx, {replica.head.project, replica.head.id});
    MUSTER_TRY(now);
    const auto s = ctx.server().local_view();
    const auto next = successor_of(*s, *now);
    MUSTER_TRY(next);
    instances::remake_request request{{key_of(*now), now->head.modified, *next, true}};
    request.discards_image_volumes = true;
    const auto done = ctx.order(
        by, key_of(*now),
        instances::orders::remake{std::make_shared<const instances::remake_request>(request)});
    if (!done && done.error().code == errc::changed && attempt < attempts_max) continue;
    MUSTER_TRY(done);
    record_use(ctx, by, home_of(*s, now->head.project, "images"), next->image_fingerprint);
    return ensure_running(ctx, by, *next);
  }
}

}  // namespace muster::workflows
