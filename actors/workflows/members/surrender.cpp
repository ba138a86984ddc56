#include "actors/workflows/members/surrender.hpp"

#include "actors/replicas/replica_tracker.hpp"
#include "actors/state/commands/ownership.hpp"
#include "actors/workflows/failover/start_obstacles.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/members/maintenance.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/move_state.hpp"

namespace muster::workflows {

namespace {

result<instance> stop_and_surrender(const context& ctx, const caller& by, const instance& i) {
  MUSTER_TRY(stop_briefly(ctx, by, i));
  auto& processes = *ctx.drivers().processes;
  if (processes.has_processes(i.head.id) || processes.pid_of(i.head.id) != 0)
    return fail(errc::refused, "the instance still has processes on " + ctx.server().name());
  MUSTER_TRY(
      edit_config(ctx, by, key_of(i), {{state::surrender_key, std::to_string(i.generation)}}));
  return replicas::find_instance(ctx, rpc::ref_of(i));
}

}  // namespace

bool has_failed_owner(const state_view& s, const instance& i) {
  using enum failover::obstacle_kind;
  const auto owner = s.row<member>({}, {i.owner.value});
  return owner && !awaits_promotion(i) && supports(s, feature::surrendered_instances) &&
         !failover::first_text(failover::record_obstacles(s, i, *owner), {pool, host_defect})
              .empty();
}

status while_surrendered(const context& ctx, const caller& by, const instance& i,
                         const std::function<status(const instance&)>& take_over) {
  MUSTER_TRY(check_pools_answer(ctx, i));
  const auto alone = ctx.replicas().begin_move(i.head.id);
  if (!alone) return fail(errc::busy, "The instance is being moved: wait for that move to finish");
  const auto surrendered = stop_and_surrender(ctx, by, i);
  auto taken = surrendered ? take_over(*surrendered) : surrendered.error();
  const auto now = ctx.server().local_view()->row<instance>(i.head.project, i.head.id);
  // Without the stop mark, the instances actor starts the instance.
  if (!taken && now && now->generation == i.generation)
    ignore_error(edit_config(ctx, by.for_rollback(), key_of(i),
                             config_changes({.mark = move_state_of(i).mark == stop_mark::none
                                                         ? std::optional(stop_mark::none)
                                                         : std::nullopt},
                                            {{state::surrender_key, ""}})),
                 "the member then treats the stop as an interrupted move");
  return taken;
}

}  // namespace muster::workflows
