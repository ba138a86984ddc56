#include "actors/workflows/members/failover_preparation.hpp"

#include "actors/replicas/base_images.hpp"
#include "actors/replicas/calls.hpp"
#include "actors/rpc/parallel.hpp"
#include "actors/workflows/members/failover_targets.hpp"

namespace muster::failover {

namespace {

status prepare_target(const workflows::context& ctx, const workflows::caller& by,
                      const state_view& s, const assessed& one) {
  const auto to = s.row<member>({}, {one.outcome.target.value});
  if (!to) return ok();  // the failover reports why there is no target
  if (to->id() == ctx.server().self()) return replicas::prepare_base_image(ctx, one.row);
  // The connections of queries stay open, so the failover needs no TLS handshakes.
  return ctx.peers().call(by, *to, replicas::calls::prepare_failover{rpc::ref_of(one.row)},
                          {.is_query = true});
}

}  // namespace

status prepare_failover(const workflows::context& ctx, member_id silent,
                        const std::vector<instance>& all) {
  constexpr std::size_t calls_at_once = 32;
  const auto s = ctx.server().local_view();
  auto judged =
      plan_failover(ctx, *s, all, {{silent}, silent_ms_of(ctx, silent), true}, stage::preparation);
  MUSTER_TRY(judged);
  std::erase_if(*judged,
                [](const assessed& one) { return !one.outcome.is_possible() || !one.start; });
  auto by = workflows::internal_caller("healing");
  by.until = workflows::clock::now() + std::chrono::seconds(20);  // the targets go on after that
  std::vector<status> results(judged->size(), ok());
  rpc::run_in_parallel("preparing a failover", results.size(), calls_at_once, [&] {
    return [&](std::size_t n) { results[n] = prepare_target(ctx, by, *s, (*judged)[n]); };
  });
  const auto failed = std::ranges::find_if(results, [](const status& one) { return !one; });
  return failed == results.end() ? ok() : *failed;
}

}  // namespace muster::failover
