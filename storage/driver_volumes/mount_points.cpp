#include "storage/driver_volumes/mount_points.hpp"

#include "storage/disk/descriptor.hpp"

#include <cstring>
#include <filesystem>
#include <fstream>
#include <functional>
#include <linux/magic.h>
#include <sched.h>
#include <sstream>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <sys/wait.h>

namespace muster::storage {

namespace {

/// Set only by a muster-box process, before it leaves that namespace.
int original_mount_namespace = -1;

/// mountinfo writes spaces and the like as \ooo.
std::string unescape_mount_point(const std::string& text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\' && i + 3 < text.size()) {
      plain += static_cast<char>(std::stoi(text.substr(i + 1, 3), nullptr, 8));
      i += 3;
    } else {
      plain += text[i];
    }
  }
  return plain;
}

/// Runs `calls` in a child process, and returns 0, or -1 with the child's errno. `calls` may only
/// make system calls, because the parent may have threads.
int call_in_child(const std::function<bool()>& calls) {
  const pid_t child = ::fork();
  if (child < 0) return -1;
  if (child == 0) ::_exit(calls() ? 0 : errno);
  int state = 0;
  while (::waitpid(child, &state, 0) < 0)
    if (errno != EINTR) return -1;
  errno = WIFEXITED(state) ? WEXITSTATUS(state) : EINTR;
  return errno == 0 ? 0 : -1;
}

/// Linux refuses to rename or remove a directory only if it is a mount point in the caller's own
/// namespace (see mount_namespaces(7)). This function gives the caller a namespace without mounts.
bool leave_all_mounts() {
  return ::unshare(CLONE_NEWNS) == 0 &&
         ::mount("", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
         ::umount2("/", MNT_DETACH) == 0;
}

mount_arguments topmost_mount(const std::string& directory) {
  std::error_code failed;
  const auto real = std::filesystem::canonical(directory, failed).string();
  mount_arguments found;
  std::ifstream mounts("/proc/self/mounts");
  for (std::string source, point, type, options, rest;
       std::getline(mounts >> source >> point >> type >> options, rest);)
    if (unescape_mount_point(point) == real) found = {unescape_mount_point(source), type, options};
  return found;
}

struct directory_entry {
  explicit directory_entry(const std::filesystem::path& path)
      : parent(::open(path.parent_path().c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)),
        name(path.filename()) {}
  descriptor parent;
  std::string name;
};

}  // namespace

std::vector<std::string> mount_points_below(const std::string& directory) {
  std::error_code failed;
  auto real = std::filesystem::canonical(directory, failed).string();
  if (failed) real = directory;
  std::vector<std::string> all;
  std::ifstream mounts("/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    std::istringstream fields(line);
    std::string skipped;
    std::string point;
    fields >> skipped >> skipped >> skipped >> skipped >> point;
    point = unescape_mount_point(point);
    if (point == real || point.starts_with(real + "/")) all.push_back(point);
  }
  return all;
}

std::string source_mounted_on(const std::string& directory) {
  return topmost_mount(directory).source;
}

std::string mount_options_of(const std::string& directory) {
  return topmost_mount(directory).options;
}

std::string block_file_system_of(const std::string& path) {
  struct statfs about{};
  if (::statfs(path.c_str(), &about) != 0) return {};
  switch (static_cast<std::uint32_t>(about.f_type)) {
    case EXT4_SUPER_MAGIC:
      return "ext4";
    case XFS_SUPER_MAGIC:
      return "xfs";
    case BTRFS_SUPER_MAGIC:
      return "btrfs";
    default:
      return {};
  }
}

bool is_mounted_on(const std::string& directory) {
  // AT_STATX_DONT_SYNC keeps a network file system from contacting its server.
  struct statx own{};
  struct stat parent{};
  return ::statx(AT_FDCWD, directory.c_str(), AT_SYMLINK_NOFOLLOW | AT_STATX_DONT_SYNC, STATX_TYPE,
                 &own) == 0 &&
         S_ISDIR(own.stx_mode) &&
         ::stat(std::filesystem::path(directory).parent_path().c_str(), &parent) == 0 &&
         makedev(own.stx_dev_major, own.stx_dev_minor) != parent.st_dev;
}

int open_beneath_mount(const std::string& directory) {
  constexpr int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
  if (!is_mounted_on(directory)) return ::open(directory.c_str(), flags);
  const std::filesystem::path path = directory;
  const descriptor bare(
      ::open_tree(AT_FDCWD, path.parent_path().c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC));
  return bare.fd < 0 ? -1 : ::openat(bare.fd, path.filename().c_str(), flags);
}

bool unshare_mounts(unsigned long propagation) {
  if (original_mount_namespace < 0)
    original_mount_namespace = ::open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
  return original_mount_namespace >= 0 && ::unshare(CLONE_NEWNS) == 0 &&
         ::mount("", "/", nullptr, MS_REC | propagation, nullptr) == 0;
}

status mount_for_all(const mount_arguments& what, const std::string& directory) {
  const auto attach = [&] {
    return ::mount(what.source.c_str(), directory.c_str(), what.type.c_str(), what.flags,
                   what.options.empty() ? nullptr : what.options.c_str()) == 0;
  };
  const auto attach_outside = [&] {
    return ::setns(original_mount_namespace, CLONE_NEWNS) == 0 && attach();
  };
  if ((original_mount_namespace < 0 || call_in_child(attach_outside) == 0) &&
      (is_mounted_on(directory) || attach()))
    return ok();
  return fail(errc::refused,
              "Failed to mount " + what.source + " on " + directory + ": " + std::strerror(errno));
}

int rename_mount_point(const std::string& from, const std::string& to) {
  const directory_entry source(from);
  const directory_entry target(to);
  return call_in_child([&] {
    return leave_all_mounts() && ::renameat(source.parent.fd, source.name.c_str(), target.parent.fd,
                                            target.name.c_str()) == 0;
  });
}

int remove_mount_point(const std::string& directory) {
  if (!is_mounted_on(directory)) return ::rmdir(directory.c_str());
  const directory_entry entry(directory);
  return call_in_child([&] {
    return leave_all_mounts() && ::unlinkat(entry.parent.fd, entry.name.c_str(), AT_REMOVEDIR) == 0;
  });
}

}  // namespace muster::storage
