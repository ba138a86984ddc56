#include "actors/workflows/instances/log_handover.hpp"

#include "actors/workflows/calls.hpp"
#include "schemas/applications.hpp"
#include "schemas/features.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/output_log.hpp"

namespace muster::workflows {

void offer_log(const context& ctx, const caller& by, const instance& i, const member& to) {
  if (!is_application(i.config) ||
      !supports(*ctx.server().local_view(), feature::movable_applications))
    return;
  if (const auto fetched = ctx.peers().call(by, to, calls::fetch_log{rpc::ref_of(i)}); !fetched)
    ctx.log("warning", "Failed to transfer the log of instance " + i.name + " to cluster member " +
                           to.name + ": " + fetched.error().detail);
}

status fetch_log(const context& ctx, const caller& by, const instance& i) {
  constexpr std::size_t logs_max = 32;  // limit that eventually evicts the logs of failed moves
  const auto owner = ctx.server().local_view()->row<member>({}, {i.owner.value});
  auto text = ctx.peers().call(by, owner.value_or(member{}), calls::export_log{rpc::ref_of(i)},
                               {std::chrono::seconds(30)});
  MUSTER_TRY(text);
  std::map<clock::time_point, object_id> by_age;
  ctx.logs_in_transit().by_instance.for_each(
      [&](object_id id, const fetched_log& log) { by_age[log.fetched_at] = id; });
  if (by_age.size() >= logs_max) ctx.logs_in_transit().by_instance.erase(by_age.begin()->second);
  ctx.logs_in_transit().by_instance.put(i.head.id,
                                        {i.generation + 1, std::move(text->data), clock::now()});
  return ok();
}

void store_fetched_log(const context& ctx, const instance& i) {
  const auto fetched = ctx.logs_in_transit().by_instance.erase(i.head.id);
  if (!fetched || fetched->generation != i.generation ||
      ctx.drivers().processes->pid_of(i.head.id) != 0)
    return;
  const auto directory = instances::container_directory(ctx.server().data_dir(), i.head.id);
  if (const auto stored = instances::import_output(directory, fetched->text); !stored)
    ctx.log("warning",
            "Failed to store the log of instance " + i.name + ": " + stored.error().detail);
}

}  // namespace muster::workflows
