#include "actors/workflows/members/failover_order.hpp"

#include "actors/instances/instances_actor.hpp"
#include "actors/instances/priorities.hpp"
#include "actors/rpc/parallel.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/threads/tasks.hpp"

#include <deque>

namespace muster::failover {

namespace {

struct running_task {
  explicit running_task(failover_task what) : task(std::move(what)) {}
  failover_task task;
  std::atomic<bool> has_failed = false;
};
using priority_group = std::deque<running_task>;

bool is_start_pending(const state_view& s, const running_task& one) {
  const auto& before = one.task.row;
  const auto now = s.row<instance>(before.head.project, before.head.id);
  if (!now || one.has_failed) return false;
  if (now->owner == before.owner) return true;
  return now->wanted != power::stopped &&
         (now->status == instance_status::creating || now->status == instance_status::stopped) &&
         !state::is_raised(s, warning_type::start_failed, now->owner, key_of(*now));
}

/// Waits until no start of the group is pending, or until none has ended for five seconds.
void wait_for_starts(const workflows::context& ctx, const priority_group& group,
                     workflows::clock::time_point deadline) {
  using namespace std::chrono_literals;
  std::vector<const running_task*> pending;
  for (const auto& one : group) pending.push_back(&one);
  const auto has_progress = [&] {
    const auto s = ctx.server().local_view();
    return std::erase_if(pending, [&](const auto* one) { return !is_start_pending(*s, *one); }) !=
           0;
  };
  while (!pending.empty() && workflows::clock::now() < deadline)
    if (!ctx.wait_until(std::min(deadline, workflows::clock::now() + 5s),
                        "the starts of instances with a higher priority", has_progress))
      return;
}

}  // namespace

void run_in_priority_order(const workflows::context& ctx, const state_view& s,
                           std::vector<failover_task> all, workflows::clock::time_point deadline) {
  std::map<std::uint64_t, priority_group, std::greater<>> groups;
  for (auto& one : all) {
    auto& group = groups[instances::boot_position(s, one.row).priority];
    group.emplace_back(std::move(one));
  }
  const auto run_group = [](priority_group& group) {
    constexpr std::size_t tasks_at_once = 16;
    rpc::run_in_parallel("failover of instances", group.size(), tasks_at_once, [&] {
      return [&](std::size_t n) { group[n].has_failed = !group[n].task.hand_over(); };
    });
  };
  std::vector<storage::task<>> running;
  for (auto& [priority, group] : groups) {
    running.push_back(
        storage::start_task("failover of a priority group", [&] { run_group(group); }));
    if (running.size() < groups.size()) wait_for_starts(ctx, group, deadline);
  }
  for (auto& one : running) one.get();
}

}  // namespace muster::failover
