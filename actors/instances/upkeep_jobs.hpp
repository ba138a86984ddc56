#pragma once
#include "actors/instances/corrections.hpp"
#include "actors/reconcile/workers.hpp"

/// The periodic work on the files of instances and volumes. Each pool has its own job, so that
/// storage that hangs delays no other pool. All functions block the calling thread.
namespace muster::instances {

struct volume_rounds;

struct idle_instance {
  instance row;
  found seen{};
  bool is_steady = false;  ///< an application container that has run for a while without a restart
};

struct pool_upkeep {
  std::string pool;
  /// False: only the record files of `instances` and `changed_volumes` are written.
  bool is_complete = false;
  std::vector<idle_instance> instances{};  ///< those without an order
  std::vector<volume> changed_volumes{};
};

struct pool_upkeep_result {
  std::vector<due_order> orders{};
  std::vector<object_id> gatherings{};  ///< see `gatherings_in`
  status size_enforced = ok();
};

/// Writes record files, enforces the sizes of volumes, and finds the snapshots, removals and other
/// orders that are due in one pool.
/// @param rounds what the jobs of this pool remember
/// @param workers runs the snapshots of volumes
pool_upkeep_result maintain_pool(const std::shared_ptr<const instances_settings>& with,
                                 const pool_upkeep& what, volume_rounds& rounds,
                                 const reconcile::workers& workers);

/// Does the work that spans all pools: the balance of CPUs, links by name, this member's warnings,
/// and the removal of leftover files. Returns the pools whose warning about sizes was resolved.
/// @param running the instances that run on this member
std::vector<std::string> maintain_member(const std::shared_ptr<const instances_settings>& with,
                                         const std::set<object_id>& running, volume_rounds& rounds,
                                         const reconcile::workers& workers);

}  // namespace muster::instances
