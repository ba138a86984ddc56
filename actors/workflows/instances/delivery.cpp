#include "actors/workflows/instances/delivery.hpp"

#include "actors/reconcile/instance_spec.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/move_state.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/witnesses.hpp"
#include "storage/disk/disk_room.hpp"

namespace muster::workflows {

namespace {

/// After this many members have failed, the instance can only stay where it is.
constexpr int delivery_attempts_max = 3;

/// Returns the other members whose pool had less free space than the instance's files take.
std::vector<member_id> members_without_room(const context& ctx, const instance& i) {
  const auto s = ctx.server().local_view();
  const auto members = ctx.fleet(true);
  std::vector<member_id> too_full;
  if (!members || has_shared_root(*s, i)) return too_full;  // the move itself reports a full disk
  const auto pool = root_pool_of(expand(*s, i).devices);
  const auto bytes = storage::allocated_bytes(
      instances::container_directory(ctx.server().data_dir(), i.head.id) + "/");
  for (const auto& host : members->hosts())
    if (const auto room = host.has.pools.find(pool);
        host.id != i.owner && room != host.has.pools.end() && room->second.total != 0 &&
        room->second.used + bytes > room->second.total)
      too_full.push_back(host.id);
  return too_full;
}

}  // namespace

result<bool> deliver_instance(const context& ctx, const caller& by, const instance& i, member to,
                              bool start, const member_chooser& choose_again) {
  auto excluded = choose_again ? members_without_room(ctx, i) : std::vector<member_id>{};
  for (int attempt = 1;; ++attempt) {
    const status moved =
        std::ranges::count(excluded, to.id()) == 0
            ? move_stopped_instance(ctx, by, i, to, start)
            : fail(errc::unavailable, "Cluster member " + in_quotes(to.name) +
                                          " has too little free space for the instance " +
                                          in_quotes(i.name));
    if (moved) return true;
    const auto s = ctx.server().local_view();
    auto now = s->row<instance>(i.head.project, i.head.id);
    if (!choose_again || moved.error().code == errc::unknown_outcome || !now ||
        now->owner != i.owner)
      return moved.error();
    ctx.log("warning", "Failed to move the new instance " + in_quotes(i.name) + " to " +
                           in_quotes(to.name) + ", so it is placed again: " + moved.error().detail);
    for (const auto& m : hosting_members(*s))
      if (m.id() == to.id() || (attempt == delivery_attempts_max && m.id() != i.owner))
        excluded.push_back(m.id());
    const auto next = choose_again(*now, excluded);
    if (!next)
      return fail(moved.error().code,
                  moved.error().detail + ". No other member was chosen: " + next.error().detail);
    to = *next;
    string_map notes{{choice_key, value_in(now->config, choice_key)}};
    if (move_state_of(*now).destination) notes[destination_key] = to.id() == i.owner ? "" : to.name;
    MUSTER_TRY(edit_config(ctx, by, key_of(i), notes));
    if (to.id() == i.owner) return false;
  }
}

void delete_undelivered_instances(const context& ctx) {
  const auto me = ctx.server().acting();
  if (!me) return;
  const auto is_undelivered = [&](const instance& i) {
    return i.owner == me->self &&
           next_move_step(i, move_event::delivery_interrupted).action == move_action::remove &&
           i.status != instance_status::creating;
  };
  for (const auto& listed : me->view->referring<instance>(by_id(table::member, me->self))) {
    // A delivery that is under way holds this claim.
    const auto claim = is_undelivered(listed) ? ctx.replicas().begin_move(listed.head.id) : nullptr;
    if (!claim || !ctx.server().wait_readable()) continue;
    const auto i = ctx.server().local_view()->row<instance>(listed.head.project, listed.head.id);
    if (!i || !is_undelivered(*i)) continue;
    const auto deleted = delete_instance(ctx, internal_caller("move"), *i);
    ctx.log("warning", "The creation of the instance " + in_quotes(i->name) +
                           " was interrupted before it had reached " +
                           in_quotes(move_state_of(*i).destination.value_or("")) +
                           (deleted ? ", so it was deleted. Repeat the copy or the import"
                                    : ". Failed to delete it: " + deleted.error().detail));
  }
}

}  // namespace muster::workflows
