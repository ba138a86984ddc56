#pragma once
#include "actors/scheduler/placement_wish.hpp"

/// The load that members report for placement and rebalancing.
namespace muster::workflows {

struct pool_space {
  std::string name;
  scheduler::room space;
};
struct instance_use {
  project_id home;
  object_id id;
  std::uint64_t memory = 0;
  std::uint64_t milli_cpus = 0;
};
/// A member's resources and usage, with its instances that rebalancing may move.
struct member_load {
  member_id of;
  scheduler::room cpus;
  scheduler::room memory;
  std::vector<pool_space> pools;
  std::vector<instance_use> movable;
  std::vector<std::string> hanging_pools{};
};

}  // namespace muster::workflows
