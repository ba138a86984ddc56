#include "actors/workflows/calls.hpp"
#include "actors/workflows/failover/gathering.hpp"
#include "actors/workflows/handlers/handlers.hpp"
#include "actors/workflows/images/image_copies.hpp"
#include "actors/workflows/networks/applied_changes.hpp"
#include "actors/workflows/placement/loads.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/placement/vm_support.hpp"

namespace muster::workflows {

namespace {

status serve(const context& ctx, const rpc::incoming&, const calls::catch_up&) {
  return ctx.server().wait_readable();
}

status serve(const context& ctx, const rpc::incoming&, const calls::await_applied& r) {
  if (ctx.wait_until_applied(r.index)) return ok();
  return fail(errc::unavailable, "not all members have applied the log entry");
}

status serve(const context& ctx, const rpc::incoming&, const calls::await_roles& r) {
  if (ctx.wait_for_roles(r.index)) return ok();
  return fail(errc::unavailable, "member roles are still being changed");
}

result<member_load> serve(const context& ctx, const rpc::incoming&, const calls::report_load& r) {
  return own_load(ctx, r.with_movable);
}

result<vm_support> serve(const context& ctx, const rpc::incoming&,
                         const calls::report_vm_support&) {
  return local_vm_support(ctx);
}

result<calls::host_facts> serve(const context& ctx, const rpc::incoming&,
                                const calls::report_facts& r) {
  if (std::max(r.replicas.size(), r.starts.size()) > failover::ids_per_request)
    return fail(errc::too_large, "A request names at most " +
                                     std::to_string(failover::ids_per_request) + " instances");
  return failover::answer_fact_request(ctx, r);
}

result<calls::image_transfers> serve(const context& ctx, const rpc::incoming&,
                                     const calls::list_image_transfers&) {
  return incoming_transfers(ctx);
}

status serve(const context& ctx, const rpc::incoming&, const calls::await_image_deletions&) {
  if (await_local_deletions(ctx)) return ok();
  return fail(errc::unavailable, "image files are still being deleted");
}

}  // namespace

void add_cluster_call_handlers(rpc::handlers& calls, const context& ctx) {
  add_placement_handler(calls, ctx);
  add_network_handler(calls, ctx);
  calls.on_each<calls::catch_up, calls::await_applied, calls::await_roles, calls::report_load,
                calls::report_vm_support, calls::report_facts, calls::list_image_transfers,
                calls::await_image_deletions>(
      [&ctx](const rpc::incoming& from, const auto& request) { return serve(ctx, from, request); });
}

}  // namespace muster::workflows
