#include "tools/box/oci/shared_files.hpp"

#include "storage/disk/descriptor.hpp"

#include <array>
#include <fcntl.h>
#include <filesystem>
#include <linux/openat2.h>
#include <set>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <tuple>
#include <unistd.h>

namespace muster::instances {

namespace {

/// Opens a path below the directory without following symbolic links.
int open_beneath(int directory, const std::string& path) {
  open_how how{O_RDONLY | O_NONBLOCK | O_CLOEXEC, 0, RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS};
  return static_cast<int>(::syscall(SYS_openat2, directory, path.c_str(), &how, sizeof how));
}

bool are_identical(int one, const struct stat& a, int other, const struct stat& b) {
  const auto facts = [](const struct stat& s) {
    return std::tuple(s.st_mode, s.st_uid, s.st_gid, s.st_size, s.st_mtim.tv_sec);
  };
  if (facts(a) != facts(b) || ::flistxattr(one, nullptr, 0) > 0 ||
      ::flistxattr(other, nullptr, 0) > 0)
    return false;
  std::string mine(1U << 16, '\0');
  auto theirs = mine;
  for (off_t at = 0; at < a.st_size;) {
    const auto got = ::pread(one, mine.data(), mine.size(), at);
    if (got <= 0 || ::pread(other, theirs.data(), theirs.size(), at) != got || mine != theirs)
      return false;
    at += got;
  }
  return true;
}

/// Replaces the file at `path` with a hard link to the identical file of another image.
/// @param taken the inodes of other images that this image already links to. Each inode is linked
/// only once, so that two files of this image never become hard links to each other
void link_identical_file(const std::filesystem::path& path, int other_image,
                         std::set<ino_t>& taken) {
  constexpr const char* spare_name = "shared";  // a temporary link next to the root file system
  const storage::descriptor one(open_beneath(AT_FDCWD, path));
  const storage::descriptor other(open_beneath(other_image, path));
  struct stat a{};
  struct stat b{};
  struct stat above{};
  if (::fstat(one.fd, &a) != 0 || ::fstat(other.fd, &b) != 0 || a.st_nlink != 1 || a.st_size == 0 ||
      !are_identical(one.fd, a, other.fd, b) || !taken.insert(b.st_ino).second ||
      ::stat(path.parent_path().c_str(), &above) != 0 ||
      ::linkat(other.fd, "", AT_FDCWD, spare_name, AT_EMPTY_PATH) != 0)
    return;
  if (::rename(spare_name, path.c_str()) != 0) ::unlink(spare_name);
  const std::array<timespec, 2> as_before{above.st_atim, above.st_mtim};
  ::utimensat(AT_FDCWD, path.parent_path().c_str(), as_before.data(), 0);
}

}  // namespace

void share_files_with(const std::vector<std::string>& others) {
  namespace fs = std::filesystem;
  if (others.empty()) return;
  std::vector<fs::path> files;
  std::error_code failed;
  for (fs::recursive_directory_iterator at("rootfs", failed), end; !failed && at != end;
       at.increment(failed))
    if (fs::is_regular_file(at->symlink_status(failed))) files.push_back(at->path());
  std::set<ino_t> taken;
  for (const auto& directory : others) {
    const storage::descriptor other(::open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (other.fd < 0) continue;  // the other image is not unpacked on this member
    for (const auto& path : files) link_identical_file(path, other.fd, taken);
  }
}

}  // namespace muster::instances
