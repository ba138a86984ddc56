#include "storage/write_error_watch.hpp"

#include "storage/driver_volumes/anchors.hpp"
#include "storage/driver_volumes/mount_points.hpp"

#include <cerrno>
#include <cstring>
#include <unistd.h>

namespace muster::storage {

write_error_watch::write_error_watch(std::string directory)
    : directory_(std::move(directory)),
      file_(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {}

status write_error_watch::sync() const {
  // In a pool of a volume driver, each volume below the directory is a separate file system.
  if (pool_for_anchor(directory_ + "/."))
    for (const auto& point : mount_points_below(directory_)) {
      const descriptor below(
          volume_pool_at(point) ? ::open(point.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1);
      if (below.fd >= 0 && ::syncfs(below.fd) != 0)
        return fail(errc::unavailable, "cannot sync " + point + ": " + std::strerror(errno));
    }
  if (::syncfs(file_.fd) == 0) return ok();
  return fail(errc::unavailable, "cannot sync " + directory_ + ": " + std::strerror(errno));
}

}  // namespace muster::storage
