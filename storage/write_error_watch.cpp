#include "storage/write_error_watch.hpp"

#include <cerrno>
#include <cstring>
#include <unistd.h>

namespace muster::storage {

write_error_watch::write_error_watch(std::string directory)
    : directory_(std::move(directory)),
      file_(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {}

status write_error_watch::sync() const {
  if (::syncfs(file_.fd) == 0) return ok();
  return fail(errc::unavailable, "cannot sync " + directory_ + ": " + std::strerror(errno));
}

}  // namespace muster::storage
