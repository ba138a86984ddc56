#include "storage/instances/arrivals.hpp"

#include "storage/data_layout.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/instances/trash.hpp"
#include "storage/sizes/counted_folder.hpp"

#include <cstring>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace fs = std::filesystem;

failure creation_failure(const std::string& what) {
  return fail(errc::refused, "cannot create " + what + ": " + std::strerror(errno));
}

std::string data_dir_above(const std::string& directory) {
  return fs::path(directory).parent_path().parent_path().string();
}

status begin_staging(const std::string& directory, unsigned owner) {
  if (::access(directory.c_str(), F_OK) != 0) {
    const auto files = begin_files(directory);
    MUSTER_TRY(files);
    if (*files == directory && ::mkdir(directory.c_str(), 0700) != 0)
      return creation_failure(directory);
  }
  return ::chown(directory.c_str(), owner, owner) == 0 ? ok() : creation_failure(directory);
}

status settle_root(const std::string& directory, const std::string& to) {
  const auto root = directory + "/rootfs";
  std::error_code failed;
  if (!storage::is_counted(directory)) {
    if (::rename(root.c_str(), to.c_str()) != 0) return creation_failure(to);
    fs::remove_all(directory, failed);
    return ok();
  }
  // A file cannot be renamed out of a directory that has a quota.
  for (const auto& entry : fs::directory_iterator(directory, failed))
    if (entry.path().filename() != "rootfs") fs::remove_all(entry.path(), failed);
  const bool is_there = ::rename(root.c_str(), files_in(directory).c_str()) == 0 &&
                        storage::rename_tree(directory, to) == 0;
  return is_there ? ok() : creation_failure(to);
}

status install_arrived_trees(const container& c) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto whole = directory + "/" + arrived_name;
  std::error_code failed;
  if (!fs::exists(whole, failed)) return ok();
  fs::create_directory(directory + "/snapshots", failed);
  for (const auto& tree : trees_in(whole)) {
    storage::rename_tree(whole + "/" + tree, directory + "/" + tree, failed);
    if (failed)
      return fail(errc::refused,
                  "cannot create " + directory + "/" + tree + ": " + failed.message());
  }
  MUSTER_TRY(storage::sync_directory(directory + "/snapshots"));
  MUSTER_TRY(storage::sync_directory(directory));
  storage::remove_tree(whole, failed);
  return ok();
}

}  // namespace muster::instances
