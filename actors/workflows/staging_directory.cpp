#include "actors/workflows/staging_directory.hpp"

#include "actors/node/secrets.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/threads/resource_lock.hpp"

#include <cstring>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::workflows {

namespace {

/// Keeps the cleanup from deleting a staging directory that has been created but not yet locked.
storage::resource_lock lock_staging_root(const std::string& stages) {
  return {storage::lock_kind::staging, stages, storage::brief_lock_timeout};
}

/// Returns the text with which the names of this process's staging directories begin.
const std::string& own_staging_prefix() {
  static const auto prefix = node::random_hex(4);
  return prefix;
}

/// Deletes the parent of the staging directories if it is empty.
void remove_staging_root(const std::string& stages) {
  if (const auto guard = lock_staging_root(stages)) ::rmdir(stages.c_str());
}

std::string staging_root_of(const std::string& data_dir, const std::string& pool) {
  return (pool.empty() || instances::keeps_instances_in_data_dir(data_dir, pool)
              ? data_dir
              : paths::pool(data_dir, pool)) +
         "/stages";
}

/// Deletes a temporary directory at once, so that nothing remains when the pool is deleted.
void remove_staging(const std::string& data_dir, const std::filesystem::path& directory) {
  const auto stages = directory.parent_path();
  ignore_error(instances::remove_at_once(data_dir, stages.parent_path() / "trash", directory),
               "the cleanup of abandoned staging directories or of the trash removes the rest");
  remove_staging_root(stages);
}

}  // namespace

result<std::shared_ptr<staging_directory>> staging_directory::begin(const std::string& data_dir,
                                                                    const std::string& pool) {
  const auto stages = staging_root_of(data_dir, pool);
  const auto guard = lock_staging_root(stages);
  MUSTER_TRY(guard);
  const auto directory = stages + "/" + own_staging_prefix() + node::random_hex(6);
  ::mkdir(stages.c_str(), 0700);
  if (::mkdir(directory.c_str(), 0700) != 0)
    return fail(errc::unavailable,
                "cannot create the directory " + directory + ": " + std::strerror(errno));
  auto held = instances::container_lock::take(directory);
  MUSTER_TRY(held);
  return std::make_shared<staging_directory>(data_dir, directory, *std::move(held));
}

staging_directory::~staging_directory() { remove_staging(data_dir_, directory_); }

void remove_abandoned_staging(const std::string& data_dir) {
  using instances::container_lock;
  auto pools = storage::own_pools(data_dir);
  pools.emplace_back();  // the empty name stands for the data directory
  for (const auto& pool : pools) {
    const auto stages = staging_root_of(data_dir, pool);
    std::error_code none;
    for (const auto& entry : std::filesystem::directory_iterator(stages, none)) {
      if (entry.path().filename().string().starts_with(own_staging_prefix())) continue;
      auto guard = lock_staging_root(stages);
      if (!guard) break;
      const auto held = container_lock::take(entry.path(), container_lock::when_held::refuse);
      guard.unlock();
      if (held) remove_staging(data_dir, entry.path());
    }
    remove_staging_root(stages);
  }
}

}  // namespace muster::workflows
