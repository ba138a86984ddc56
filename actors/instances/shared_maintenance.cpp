#include "actors/instances/shared_maintenance.hpp"

#include "actors/instances/holding.hpp"
#include "actors/instances/shared/base_images.hpp"
#include "actors/instances/volume_maintenance.hpp"
#include "actors/pools/volumes/shared_volumes.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/expanded.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"
#include "storage/driver_pools/shared_storage.hpp"

namespace muster::instances {

/// Only the worker uses the fields after `is_running`.
struct shared_pool_rounds {
  std::atomic<bool> is_running = false;
  volume_rounds volumes;
  std::chrono::steady_clock::time_point next_image_check;
  std::chrono::steady_clock::time_point next_fence_trial;
};

namespace {

/// The list is read before the records, so an archive for a new instance is never taken for unused.
/// If a new instance relies on an archive just as it is removed, its owner's next check stores the
/// archive again.
status reconcile_base_images(const instances_settings& with, const storage::volume_pool& pool,
                             const std::string& name) {
  const auto stored = pool.driver->shared()->list_files(pool);
  MUSTER_TRY(stored);
  auto done = with.readable();
  const auto me = with.acting();
  if (!done || !me) return done;
  std::set<std::string> used;
  for (const auto& i : me->view->all<instance>()) {
    used.insert(i.image_fingerprint);
    if (done && i.owner == me->self && i.status != instance_status::creating &&
        !stored->contains(i.image_fingerprint) &&
        root_pool_of(expand(*me->view, i).devices) == name)
      done = store_base_image(*with.drivers.store, pool, container_of(*me->view, i, with.data_dir));
  }
  for (const auto& file : *stored)
    if (done && !used.contains(file.substr(0, file.find('.'))))
      done = pool.driver->shared()->remove_file(pool, file);
  return done;
}

status maintain_own_volume(const instances_settings& with, const row_key& key,
                           shared_pool_rounds& rounds) {
  const auto me = with.acting();
  const auto v = me ? me->view->row<volume>(key.project, key.id) : std::nullopt;
  if (!v || v->owner != me->self) return ok();
  if (auto attached = volumes::attach_shared(*me->view, with.data_dir, *v, true); !attached)
    return attached.error().code == errc::busy ? ok() : attached;
  record_volume(*me->view, with.data_dir, *v, rounds.volumes.noted[key.id]);
  return volumes::hold_to_size(state_of(with), with.data_dir, key);
}

/// Tries the fence every ten minutes, because each success changes the storage's map of clients. A
/// fence that does not work is tried in every round.
status try_fence(const instances_settings& with, const acting_member& me, const storage_pool& row,
                 const storage::volume_pool& pool, shared_pool_rounds& rounds) {
  constexpr const char* type = warning_type::shared_fence_unavailable;
  const auto now = std::chrono::steady_clock::now();
  if (now < rounds.next_fence_trial && !state::is_raised(*me.view, type, me.self, key_of(row)))
    return ok();
  auto tried = pool.driver->shared()->try_revocation(pool);
  if (!tried && tried.error().code != errc::forbidden) return tried;
  rounds.next_fence_trial = tried ? now + std::chrono::minutes(10) : now;
  note(with, me, type, key_of(row), tried);
  return ok();
}

void maintain_shared_pool(const instances_settings& with, const storage_pool& row,
                          shared_pool_rounds& rounds) {
  const auto pool = storage::shared_pool_at(paths::pool(with.data_dir, row.name));
  // An unavailable pool has a warning of its own.
  if (!pool || !with.drivers.store->check_pool(row.name)) return;
  const bool answers = storage::outage_of(*pool).empty();
  // A fence must last, also while there is no quorum.
  const auto renewed = answers ? pool->driver->shared()->renew_revocations(*pool) : ok();
  const auto me = with.readable() ? with.acting() : std::nullopt;
  if (!me) return;
  const auto tried = answers ? try_fence(with, *me, row, *pool, rounds) : ok();
  auto done = volumes::cede_shared(*me->view, with.data_dir, row, me->self);
  if (done) remove_orphaned_volumes(with, *me, rounds.volumes, row.name);
  for (const auto& v : me->view->referring<volume>(by_id(table::member, me->self)))
    if (auto kept = v.pool == row.head.id ? maintain_own_volume(with, key_of(v), rounds) : ok();
        !kept)
      done = kept;
  if (const auto now = std::chrono::steady_clock::now(); now >= rounds.next_image_check) {
    if (const auto images = reconcile_base_images(with, *pool, row.name))
      rounds.next_image_check = now + std::chrono::minutes(10);
    else
      done = images;
  }
  // Volumes that were still open when they were released.
  ignore_error(pool->driver->maintain(*pool), "the pool's own maintenance reports it");
  if (done) done = tried;
  note(with, *me, warning_type::shared_storage_outdated, key_of(row), renewed ? done : renewed);
}

}  // namespace

void maintain_shared_pools(const std::shared_ptr<const instances_settings>& with,
                           const acting_member& me, shared_pool_jobs& jobs,
                           const reconcile::workers& workers) {
  for (const auto& pool : me.view->all<storage_pool>()) {
    if (!is_shared_driver(pool.driver)) continue;
    auto& own = jobs[pool.head.id];
    if (!own) own = std::make_shared<shared_pool_rounds>();
    if (own->is_running.exchange(true)) continue;
    workers.run("upkeep of shared pool " + pool.name, [with, pool, own] {
      maintain_shared_pool(*with, pool, *own);
      own->is_running = false;
    });
  }
}

}  // namespace muster::instances
