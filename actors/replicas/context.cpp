#include "actors/replicas/context.hpp"

#include "actors/replicas/replica_tracker.hpp"
#include "actors/replicas/sync_space.hpp"
#include "storage/threads/activity.hpp"

namespace muster::replicas {

context::context(services with)
    : with_(std::move(with)),
      replicas_(std::make_unique<replica_tracker>()),
      replica_space_(std::make_unique<sync_space>()) {}

context::~context() = default;

/// The deadline of the write is measured from this call, because an operation may write long after
/// its request arrived.
result<outcome> context::submit(const caller& by, command_body body) const {
  return server().write(std::move(body), by.who, by.trace, by.deadline_for(limits::write_deadline));
}

status context::order(const caller& by, const row_key& of, instances::orders::any what) const {
  auto o =
      std::make_shared<instances::order>(instances::order{of, std::move(what), by.who, by.trace});
  auto answer = o->answer.get_future();
  with_.begin_order(o);
  const storage::awaiting waits("an operation on instance " + std::to_string(of.id.value));
  const auto deadline = by.deadline_for(limits::order_time_max);
  if (answer.wait_until(deadline) == std::future_status::ready) return answer.get();
  const auto limit = " (limit: " + std::to_string(limits::order_time_max.count()) + " minutes)";
  return fail(errc::unknown_outcome,
              "Timed out waiting for the operation on the instance" +
                  (deadline < by.until ? limit : "") +
                  ", which is still running: check the instance's state later");
}

result<instance> find_instance(const context& ctx, const rpc::object_ref& of) {
  auto state = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(state);
  auto i = state->state->row<instance>(of.project, of.id);
  if (!i) return fail(errc::not_found, "Instance not found");
  return *std::move(i);
}

bool has_moved_or_is_deleted(const context& ctx, const instance& before) {
  const auto now = ctx.server().local_view()->row<instance>(before.head.project, before.head.id);
  return !now || now->owner != before.owner;
}

}  // namespace muster::replicas
