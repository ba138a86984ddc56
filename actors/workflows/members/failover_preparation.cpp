#include "actors/workflows/members/failover_preparation.hpp"

#include "actors/replicas/base_images.hpp"
#include "actors/replicas/calls.hpp"
#include "actors/rpc/parallel.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/threads/shared_map.hpp"

namespace muster::failover {

namespace {

/// Returns the prepared targets, by the uuid of the instance and the version of its record.
auto& prepared_targets() {
  static storage::shared_map<std::pair<std::string, log_index>, planned_start> all(
      std::chrono::seconds(90));
  return all;
}

/// Replaces the provisional targets of the verdicts by those of the scheduler and the scriptlet.
status choose_targets(const workflows::context& ctx, const state_view& s, member_id silent,
                      std::vector<assessed>& all) {
  std::vector<instance> placed;
  for (const auto& one : all)
    if (needs_placement(s, one)) placed.push_back(one.row);
  if (placed.empty()) return ok();
  auto planner = start_planner::gather(ctx, s, placed, {silent});
  if (!planner) return planner.error();
  for (auto& one : all) {
    if (!needs_placement(s, one)) continue;
    const std::pair key(one.row.uuid, one.row.head.modified);
    prepared_targets().erase(key);
    const auto chosen = choose_failover_target(s, one.row, *planner);
    one.outcome.target = chosen ? chosen->target.id() : member_id{};
    if (chosen) prepared_targets().put(key, *chosen);
  }
  return ok();
}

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

bool needs_placement(const state_view& s, const assessed& one) {
  return one.outcome.recreates || has_shared_root(s, one.row);
}

result<planned_start> choose_failover_target(const state_view& s, const instance& i,
                                             start_planner& planner) {
  const auto obstacle = [&](const member& m) {
    if (!is_recreated(s, i)) return shared_target_obstacle(s, i, m);
    const auto may = workflows::check_move(s, i, m);
    return may ? std::string{} : may.error().detail;
  };
  return planner.choose(i, obstacle, prepared_targets().erase({i.uuid, i.head.modified}));
}

status prepare_failover(const workflows::context& ctx, member_id silent,
                        const std::vector<instance>& all) {
  constexpr std::size_t calls_at_once = 32;
  const auto s = ctx.server().local_view();
  auto judged = assess(ctx, *s, all, {{silent}, silent_ms_of(ctx, silent), true});
  if (!judged) return judged.error();
  std::erase_if(*judged, [](const assessed& one) { return !one.outcome.is_possible(); });
  if (auto chosen = choose_targets(ctx, *s, silent, *judged); !chosen) return chosen;
  auto by = workflows::internal_caller("healing");
  by.until = workflows::clock::now() + std::chrono::seconds(20);  // the targets go on after that
  std::vector<status> results(judged->size(), ok());
  rpc::run_in_parallel(results.size(), calls_at_once, [&] {
    return [&](std::size_t n) { results[n] = prepare_target(ctx, by, *s, (*judged)[n]); };
  });
  const auto failed = std::ranges::find_if(results, [](const status& one) { return !one; });
  return failed == results.end() ? ok() : *failed;
}

}  // namespace muster::failover
