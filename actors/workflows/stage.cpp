#include "actors/workflows/stage.hpp"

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

/// Keeps cleanup from treating a directory as left over between its creation and its lock.
std::mutex& making_stages() {
  static std::mutex one;
  return one;
}

std::string stages_of(const std::string& data_dir, const std::string& pool) {
  return data_dir + (pool == "default" ? "" : "/storage-pools/" + pool) + "/stages";
}

/// Deletes a temporary directory at once, so that nothing remains when the pool is deleted.
void drop_stage(const std::string& data_dir, const std::filesystem::path& folder) {
  const auto stages = folder.parent_path();
  (void)instances::remove_at_once(data_dir, stages.parent_path() / "trash", folder).ok();
  const std::lock_guard guard(making_stages());
  ::rmdir(stages.c_str());
}

}  // namespace

result<std::shared_ptr<stage>> stage::begin(const std::string& data_dir, const std::string& pool) {
  const std::lock_guard guard(making_stages());
  const auto stages = stages_of(data_dir, pool);
  const auto folder = stages + "/" + node::random_hex(8);
  ::mkdir(stages.c_str(), 0700);
  if (::mkdir(folder.c_str(), 0700) != 0)
    return fail(errc::unavailable,
                "cannot create the directory " + folder + ": " + std::strerror(errno));
  auto held = instances::container_lock::take(folder);
  if (!held) return held.error();
  return std::make_shared<stage>(data_dir, folder, *std::move(held));
}

stage::~stage() { drop_stage(data_dir_, folder_); }

void drop_left_stages(const std::string& data_dir) {
  using instances::container_lock;
  auto pools = storage::own_pools(data_dir);
  pools.emplace_back("default");
  for (const auto& pool : pools) {
    std::error_code none;
    for (const auto& entry : std::filesystem::directory_iterator(stages_of(data_dir, pool), none)) {
      std::unique_lock guard(making_stages());
      const auto held = container_lock::take(entry.path(), container_lock::when_held::refuse);
      guard.unlock();
      if (held) drop_stage(data_dir, entry.path());
    }
  }
}

}  // namespace muster::workflows
