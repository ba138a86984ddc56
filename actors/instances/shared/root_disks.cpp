#include "actors/instances/shared/root_disks.hpp"

#include "actors/instances/shared/base_images.hpp"
#include "actors/pools/volumes/shared_volumes.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/file_server_locks.hpp"
#include "storage/instances/trash.hpp"

#include <algorithm>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

/// The current directory of an instance in a shared pool.
struct shared_directory {
  const state_view& s;
  const instance& row;
  storage::volume_pool pool;
  object_id pool_id;
  std::string path;
  std::vector<std::string> trees;  ///< the root disk, followed by the snapshots

  [[nodiscard]] storage::disk_claim claim(const std::string& tree) const {
    return volumes::claim_for(s, pool_id, container_name(row.head.id) + "/" + tree, row.generation);
  }
  [[nodiscard]] bool is_attached(const std::string& tree) const {
    return storage::is_disk_attached(path + "/" + tree, claim(tree));
  }
  [[nodiscard]] status attach(const std::string& tree) const {
    ::mkdir((path + "/snapshots").c_str(), 0755);
    return storage::attach_disk(path + "/" + tree, claim(tree));
  }
};

std::optional<shared_directory> shared_directory_of(const state_view& s,
                                                    const std::string& data_dir,
                                                    const instance& row) {
  const auto path = container_directory(data_dir, row.head.id);
  const auto pool = storage::shared_pool_at(path);
  if (!pool) return std::nullopt;
  const auto who = load_container_identity(path);
  const auto id = s.find(table::storage_pool, {}, pool_of(data_dir, row.head.id));
  if (!id || !who || who->instance != row.uuid || who->generation != row.generation)
    return std::nullopt;
  container c;
  c.tree = row.tree;
  shared_directory found{s, row, *pool, *id, path, {tree_name(c, who->how)}};
  for (const auto& one : s.all<instance_snapshot>(project_id{row.head.id.value}))
    found.trees.push_back("snapshots/" + one.uuid);
  return found;
}

}  // namespace

bool has_detached_disks(const state_view& s, const std::string& data_dir, const instance& row) {
  if (row.status == instance_status::creating) return false;
  const auto shared = shared_directory_of(s, data_dir, row);
  return shared && !std::ranges::all_of(
                       shared->trees, [&](const auto& tree) { return shared->is_attached(tree); });
}

status attach_shared_disks(instance_store& store, const state_view& s, const std::string& data_dir,
                           const instance& row, bool with_snapshots) {
  auto shared = shared_directory_of(s, data_dir, row);
  if (!shared) return ok();
  if (!with_snapshots) shared->trees.resize(1);
  // This file saves asking the pool again. An undeleted instance has a new id, and asks again.
  const auto stored =
      shared->path + "/stored-" + container_name(row.head.id) + "-" + row.image_fingerprint;
  if (::access(stored.c_str(), F_OK) != 0) {
    MUSTER_TRY(store.check_pool(pool_of(data_dir, row.head.id)));
    MUSTER_TRY(store_base_image(store, shared->pool, container_of(s, row, data_dir)));
    MUSTER_TRY(storage::write_passing_file(stored, ""));
  }
  status missing = ok();
  for (const auto& tree : shared->trees)
    if (auto attached = shared->attach(tree); !attached) {
      if (attached.error().code != errc::not_found) return attached;
      missing = attached;
    }
  return missing;
}

status attach_shared_tree(const state_view& s, const std::string& data_dir, const instance& row,
                          const std::string& tree) {
  const auto shared = shared_directory_of(s, data_dir, row);
  return shared ? shared->attach(tree) : ok();
}

status attach_new_trees(const state_view& s, const container& next, const std::string& directory,
                        const std::vector<std::string>& trees) {
  const auto pool =
      is_shared_pool(s, next.pool) ? s.find(table::storage_pool, {}, next.pool) : std::nullopt;
  auto done = ok();
  for (const auto& tree : trees)
    if (done && pool && storage::find_anchor(directory + "/" + tree))
      done = storage::attach_disk(
          directory + "/" + tree,
          volumes::claim_for(s, *pool, container_name(next.id) + "/" + tree, next.generation));
  return done;
}

status detach_shared_disks(const state_view& s, const std::string& data_dir, const instance& row) {
  const auto shared = shared_directory_of(s, data_dir, row);
  if (!shared)
    return fail(errc::changed, "the instance's files are not in its shared pool on this member");
  auto done = end_file_servers(shared->path);
  // Trees without a record, such as the root disk before a rebuild, must not pass to the new owner.
  for (const auto& tree : trees_in(shared->path))
    if (done && storage::find_anchor(shared->path + "/" + tree))
      done = std::ranges::count(shared->trees, tree) != 0
                 ? storage::detach_disk(shared->path + "/" + tree)
                 : move_tree_to_trash(data_dir, row.head.id, tree);
  return done;
}

status take_over_shared_disks(instance_store& store, const state_view& s, const container& c,
                              const instance& row) {
  if (!is_shared_pool(s, c.pool)) return ok();
  MUSTER_TRY(store.prepare_takeover(c));
  const auto shared = shared_directory_of(s, c.data_dir, row);
  if (!shared)
    return fail(errc::unavailable,
                "the storage pool \"" + c.pool + "\" is not set up on this member");
  MUSTER_TRY(shared->attach(shared->trees.front()));
  // If the pool lacks the archive, the creation that follows fetches the image itself.
  const auto loaded = load_base_image(store, shared->pool, c);
  return loaded || loaded.error().code == errc::not_found ? ok() : loaded;
}

}  // namespace muster::instances
