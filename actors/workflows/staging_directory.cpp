#include "actors/workflows/staging_directory.hpp"

#include "actors/instances/trash.hpp"
#include "actors/node/secrets.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/owners/pool_mark.hpp"

#include <cstring>
#include <filesystem>
#include <mutex>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::workflows {

namespace {

/// Returns the mutex that keeps the cleanup from deleting a staging directory that has been created
/// but not yet locked.
std::mutex& staging_mutex() {
  static std::mutex one;
  return one;
}

std::string staging_root_of(const std::string& data_dir, const std::string& pool) {
  return data_dir + (pool == "default" ? "" : "/storage-pools/" + pool) + "/stages";
}

/// Deletes a temporary directory at once, so that nothing remains when the pool is deleted.
void remove_staging(const std::string& data_dir, const std::filesystem::path& directory) {
  const auto stages = directory.parent_path();
  (void)instances::remove_at_once(data_dir, stages.parent_path() / "trash", directory).ok();
  const std::lock_guard guard(staging_mutex());
  ::rmdir(stages.c_str());
}

}  // namespace

result<std::shared_ptr<staging_directory>> staging_directory::begin(const std::string& data_dir,
                                                                    const std::string& pool) {
  const std::lock_guard guard(staging_mutex());
  const auto stages = staging_root_of(data_dir, pool);
  const auto directory = stages + "/" + node::random_hex(8);
  ::mkdir(stages.c_str(), 0700);
  if (::mkdir(directory.c_str(), 0700) != 0)
    return fail(errc::unavailable,
                "cannot create the directory " + directory + ": " + std::strerror(errno));
  auto held = instances::container_lock::take(directory);
  if (!held) return held.error();
  return std::make_shared<staging_directory>(data_dir, directory, *std::move(held));
}

staging_directory::~staging_directory() { remove_staging(data_dir_, directory_); }

void remove_abandoned_staging(const std::string& data_dir) {
  using instances::container_lock;
  auto pools = storage::own_pools(data_dir);
  pools.emplace_back("default");
  for (const auto& pool : pools) {
    std::error_code none;
    for (const auto& entry :
         std::filesystem::directory_iterator(staging_root_of(data_dir, pool), none)) {
      std::unique_lock guard(staging_mutex());
      const auto held = container_lock::take(entry.path(), container_lock::when_held::refuse);
      guard.unlock();
      if (held) remove_staging(data_dir, entry.path());
    }
  }
}

}  // namespace muster::workflows
