#include "actors/host/volume_drivers/common/volume_marks.hpp"

#include "storage/driver_pools/volume_pools.hpp"
#include "storage/identity.hpp"

#include <cstring>
#include <filesystem>
#include <unistd.h>

namespace muster::host {

status mark_volume(const storage::volume_pool& pool, const std::string& kind,
                   const storage::volume_id& id) {
  const auto directory = pool.directory + "/" + storage::volume_pool_files;
  const auto mark = directory + "/" + id.name + "." + kind;
  const auto withdrawn = directory + "/" + id.name + "." + released_mark;
  if (kind != released_mark && ::unlink(withdrawn.c_str()) != 0 && errno != ENOENT)
    return fail(errc::refused, "Failed to remove " + withdrawn + ": " + std::strerror(errno));
  if (::symlink(id.family.c_str(), mark.c_str()) != 0 && errno != EEXIST)
    return fail(errc::refused, "Failed to create " + mark + ": " + std::strerror(errno));
  return storage::sync_directory(directory);
}

status clean_marked_volumes(const storage::volume_pool& pool, const std::string& kind,
                            const std::string& family,
                            const std::function<status(const storage::volume_id&)>& clean) {
  namespace fs = std::filesystem;
  const auto directory = fs::path(pool.directory) / storage::volume_pool_files;
  status last_error = ok();
  std::error_code failed;
  for (fs::directory_iterator at(directory, failed), end; !failed && at != end;
       at.increment(failed)) {
    if (at->path().extension() != "." + kind) continue;
    std::error_code gone;
    const storage::volume_id id{fs::read_symlink(at->path(), gone), at->path().stem()};
    if (gone || (!family.empty() && id.family != family) ||
        fs::is_symlink(directory / id.name, gone))
      continue;
    if (const auto cleaned = clean(id))
      fs::remove(at->path(), gone);
    else
      last_error = cleaned;
  }
  return failed
             ? fail(errc::refused, "Failed to list " + directory.string() + ": " + failed.message())
             : last_error;
}

}  // namespace muster::host
