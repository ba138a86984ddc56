#include "actors/workflows/placement/loads.hpp"

#include "actors/host/hardware.hpp"
#include "actors/pools/pool_places.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/placement/vm_support.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "schemas/passthrough.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/owners/hanging_pools.hpp"

#include <cmath>
#include <cstdlib>
#include <unistd.h>

namespace muster::workflows {

namespace {

/// Returns a pool's total and used disk space. Space reserved for root counts as used. For a pool
/// that is not created on this member, returns the space of the data directory's disk.
scheduler::room pool_space_of(const std::string& data_dir, const std::string& pool) {
  auto disk = keeper::space_of_pool(data_dir, pool);
  if (!disk) disk = storage::space_of(data_dir);
  return disk ? scheduler::room{disk->total, disk->total - disk->free} : scheduler::room{};
}

/// Returns the movable local instances, with their memory and their average CPU use since they
/// started.
std::vector<instance_use> movable_instances(const context& ctx, const state_view& s,
                                            const std::set<std::string>& hanging_pools) {
  std::vector<instance_use> all;
  const auto now_ms = wall_ms();
  const auto self = ctx.server().self();
  for (const auto& i : s.referring<instance>(by_id(table::member, self))) {
    if (!device_request_of(s, i).devices.empty() ||
        hanging_pools.contains(instances::pool_of(ctx.server().data_dir(), i.head.id)))
      continue;
    const bool moves_live = wants_live_move(s, i) && check_live_move(ctx, i);
    if (!moves_live && value_in(expand(s, i).config, "cluster.rebalance") != "restart") continue;
    const auto use = ctx.drivers().processes->use_of(i.head.id);
    if (!use) continue;
    const auto ms = std::max<std::uint64_t>(now_ms - std::min(now_ms, use->started_ms), 1000);
    all.push_back({i.head.project, i.head.id, use->memory_bytes, use->cpu_ns / 1000 / ms});
  }
  return all;
}

}  // namespace

member_load own_load(const context& ctx, bool with_movable) {
  double load = 0;
  ::getloadavg(&load, 1);
  auto memory = host::look_at_memory();
  if (const char* percent = test_wish("MUSTER_TEST_MEMORY")) {
    memory.used = memory.total / 100 * std::strtoull(percent, nullptr, 10);
    load = 0;
  }
  member_load own;
  own.of = ctx.server().self();
  own.cpus = {static_cast<std::uint64_t>(::sysconf(_SC_NPROCESSORS_ONLN)),
              static_cast<std::uint64_t>(std::lround(load))};
  own.memory = {memory.total, memory.used};
  const auto s = ctx.server().local_view();
  const auto hanging = storage::hanging_pools(ctx.server().data_dir());
  own.hanging_pools.assign(hanging.begin(), hanging.end());
  if (with_movable) own.movable = movable_instances(ctx, *s, hanging);
  for (const auto& pool : s->all<storage_pool>())
    if (!hanging.contains(pool.name))
      own.pools.push_back({pool.name, pool_space_of(ctx.server().data_dir(), pool.name)});
  return own;
}

std::vector<member_load> loads_of_all(const context& ctx, bool with_movable) {
  std::vector<member_load> all{own_load(ctx, with_movable)};
  for (auto& one : ctx.query_others(*ctx.server().local_view(), calls::report_load{with_movable}))
    all.push_back(std::move(one));
  return all;
}

scheduler::measured measured_of(const member_load& load) {
  scheduler::measured m{load.cpus, load.memory, {}};
  m.hanging.insert(load.hanging_pools.begin(), load.hanging_pools.end());
  for (const auto& [pool, space] : load.pools) {
    m.pools[pool] = space;
    if (space.total != 0 &&
        space.total - std::min(space.used, space.total) < storage::reserve_of(space.total))
      m.full.insert(pool);
  }
  return m;
}

std::map<member_id, scheduler::measured> measured_hosts(const context& ctx) {
  std::map<member_id, scheduler::measured> all;
  for (const auto& one : loads_of_all(ctx, false)) all[one.of] = measured_of(one);
  return all;
}

}  // namespace muster::workflows
