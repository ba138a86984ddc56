#include "actors/host/sftp/staged_file.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"

#include <array>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <linux/limits.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace muster::sftp {

namespace {

/// Reserves a range of the file without changing its content. If the file system cannot reserve,
/// checks its free space instead. Returns an errno, or 0.
int reserve_space(int fd, const struct stat& old, off_t from, off_t bytes) {
  if (bytes == 0 || ::fallocate(fd, FALLOC_FL_KEEP_SIZE, from, bytes) == 0) return 0;
  if (const int error = errno; error != EOPNOTSUPP) {
    // Truncating to the same size releases a partial reservation.
    if (struct stat now{}; ::fstat(fd, &now) == 0 && now.st_blocks > old.st_blocks)
      (void)!::ftruncate(fd, now.st_size);
    return error;
  }
  struct statvfs space{};
  if (::fstatvfs(fd, &space) != 0) return errno;
  const auto growth = static_cast<double>(from + bytes - old.st_size);
  const auto available = static_cast<double>(space.f_bavail) * static_cast<double>(space.f_frsize);
  return space.f_blocks != 0 && growth > available ? ENOSPC : 0;  // /proc and /sys have no blocks
}

}  // namespace

std::unique_ptr<staged_file> staged_file::begin(const std::string& path, bool appends) {
  struct stat about{};
  std::array<char, PATH_MAX> resolved{};
  const bool is_new = ::lstat(path.c_str(), &about) != 0 && errno == ENOENT;
  if (is_new ? appends
             : !::realpath(path.c_str(), resolved.data()) || ::stat(resolved.data(), &about) != 0 ||
                   !S_ISREG(about.st_mode))
    return nullptr;
  std::string target = is_new ? path : resolved.data();
  auto temporary = target.substr(0, target.rfind('/') + 1) + ".muster-upload-XXXXXX";
  const int fd = ::mkostemp(temporary.data(), O_CLOEXEC);
  if (fd < 0) return nullptr;
  return std::make_unique<staged_file>(std::move(target), std::move(temporary), fd, appends,
                                       is_new);
}

staged_file::staged_file(std::string target, std::string temporary, int fd, bool appends,
                         bool is_new)
    : target_(std::move(target)),
      temporary_(std::move(temporary)),
      fd_(fd),
      appends_(appends),
      is_new_(is_new) {}

staged_file::~staged_file() {
  ::close(fd_);
  if (!temporary_.empty()) ::unlink(temporary_.c_str());
}

/// Returns false if a rename would lose something of the target. Capabilities are left out, because
/// any write removes them.
bool staged_file::take_over_attributes() const {
  struct stat about{};
  if (::lstat(target_.c_str(), &about) != 0 || !S_ISREG(about.st_mode) || about.st_nlink != 1 ||
      ::fchown(fd_, about.st_uid, about.st_gid) != 0)
    return false;
  ::fremovexattr(fd_, "system.posix_acl_access");  // inherited from the directory
  std::string names(XATTR_LIST_MAX, '\0');
  std::string value(XATTR_SIZE_MAX, '\0');
  const auto listed = ::llistxattr(target_.c_str(), names.data(), names.size());
  if (listed < 0 && errno != ENOTSUP) return false;
  for (ssize_t at = 0; at < listed;) {
    const std::string name = names.c_str() + at;
    at += static_cast<ssize_t>(name.size()) + 1;
    if (name == "security.capability") continue;
    const auto bytes = ::lgetxattr(target_.c_str(), name.c_str(), value.data(), value.size());
    if (bytes < 0 ||
        ::fsetxattr(fd_, name.c_str(), value.data(), static_cast<std::size_t>(bytes), 0) != 0)
      return false;
  }
  return ::fchmod(fd_, about.st_mode & ALLPERMS) == 0;
}

/// Overwrites the target without truncating it first, so that its blocks stay reserved.
int staged_file::copy_into_target() {
  const storage::descriptor to(::open(
      target_.c_str(), O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC | (appends_ ? O_APPEND : 0)));
  struct stat old{};
  struct stat staged{};
  if (to.fd < 0 || ::fstat(to.fd, &old) != 0 || ::fstat(fd_, &staged) != 0) return errno;
  if (const int error = reserve_space(to.fd, old, appends_ ? old.st_size : 0, staged.st_size))
    return error;
  has_changed_target_ = true;
  std::string part(1U << 18, '\0');
  for (off_t at = 0; at < staged.st_size;) {
    const auto bytes = ::pread(fd_, part.data(), part.size(), at);
    if (bytes <= 0) return bytes == 0 ? EIO : errno;
    if (!storage::write_all(to.fd, {part.data(), static_cast<std::size_t>(bytes)})) return errno;
    at += bytes;
  }
  return appends_ || ::ftruncate(to.fd, staged.st_size) == 0 ? 0 : errno;
}

int staged_file::commit() {
  if (!is_new_ && (appends_ || !take_over_attributes())) return copy_into_target();
  if (std::rename(temporary_.c_str(), target_.c_str()) != 0)
    return errno == EBUSY ? copy_into_target() : errno;  // EBUSY: the target is a mount point
  temporary_.clear();
  return 0;
}

}  // namespace muster::sftp
