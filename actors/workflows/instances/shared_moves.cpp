#include "actors/workflows/instances/shared_moves.hpp"

#include "actors/instances/shared/root_disks.hpp"
#include "actors/pools/volumes/shared_volumes.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/shared_pools.hpp"

namespace muster::workflows {

/// If the move fails, the next use of each disk attaches the disk again.
status hand_over_shared(const context& ctx, const caller& by, const instance& i, const member& to) {
  const auto held = std::make_shared<std::vector<storage::resource_lock>>();
  instances::transfer_request transfer{i, "", true, to.id(), {}, [] { return ok(); }};
  transfer.bring = [&ctx, i, held]() -> result<string_map> {
    const auto s = ctx.server().local_view();
    for (const auto& v : volumes_of(*s, i)) {
      // The lock is an open file in the volume, so it cannot be held while the volume is detached.
      MUSTER_TRY(lock_for_replacement(ctx, v.row));
      auto detached = volumes::detach_shared(*s, ctx.server().data_dir(), v.row);
      MUSTER_TRY(detached);
      detached->hand_over();
      held->push_back(*std::move(detached));
    }
    MUSTER_TRY(instances::detach_shared_disks(*s, ctx.server().data_dir(), i));
    return unchanged_uuids(*s, i);
  };
  return ctx.order(by, key_of(i),
                   instances::orders::send{
                       std::make_shared<const instances::transfer_request>(std::move(transfer))});
}

status take_from_offline_member(const context& ctx, const caller& by, const instance& i,
                                const member& to) {
  // The owner has reported the stop, and cannot start the instance without changing its record.
  if (i.wanted != power::stopped || i.status != instance_status::stopped)
    return fail(errc::bad_request, "Instance \"" + i.name +
                                       "\" may still run on its offline cluster member: wait for "
                                       "the failover, or run \"muster replica promote\"");
  const auto s = ctx.server().local_view();
  MUSTER_TRY(check_move(*s, i, to, true));
  const auto moved =
      ctx.submit(by, carry_instance{key_of(i), to.id(), i.head.modified, unchanged_uuids(*s, i)});
  const auto read = moved ? ctx.server().read(node::freshness::strict) : moved.error();
  MUSTER_TRY(read);
  const auto now = read->state->row<instance>(i.head.project, i.head.id);
  return now ? request_arrival_completion(ctx, by, *now, to, false)
             : fail(errc::not_found, "Instance not found");
}

}  // namespace muster::workflows
