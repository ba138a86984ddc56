#include "tools/box/devices/memory_disks.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/instances/container_files.hpp"
#include "tools/box/files/root.hpp"

#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <linux/openat2.h>
#include <sstream>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr unsigned long memory_mount_flags = MS_NODEV | MS_NOSUID;

std::string memory_directory(const container& c) {
  return container_directory(c.data_dir, c.id) + "/memory";
}

/// Returns the mount point of the disk's tmpfs. Only this file chooses what is mounted there, which
/// makes it safe to remount. Each source has its own place: a container that restarts by itself
/// mounts the paths of its earlier disks, and must never have been able to write to those paths.
std::string memory_place(const container& c, const disk& d) {
  return memory_directory(c) + "/" + sha256_hex(d.host_path + d.device).substr(0, 16);
}

bool is_memory_mounted(const container& c, const disk& d) {
  struct stat above{};
  struct stat mounted{};
  return ::stat(memory_directory(c).c_str(), &above) == 0 &&
         ::stat(memory_place(c, d).c_str(), &mounted) == 0 && above.st_dev != mounted.st_dev;
}

failure memory_failure(const disk& d, const std::string& what) {
  return fail(errc::refused,
              "Failed to start device \"" + d.device + "\": " + what + ": " + std::strerror(errno));
}

/// Returns a detached mount of the directory that the container's root file system has at the
/// disk's path.
result<int> copy_covered_directory(const container& c, const disk& d, const id_range& ids) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto who = load_container_identity(directory);
  if (!who) return who.error();
  const bool is_copy = who->how == layout::copy;
  const auto root = is_copy ? find_tree(c, who->how) : directory + "/rootfs";
  if (!root) return root.error();
  const storage::descriptor top(::open(root->c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  open_how how{O_PATH | O_DIRECTORY | O_CLOEXEC, 0, RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
  const storage::descriptor covered(
      static_cast<int>(::syscall(SYS_openat2, top.fd, d.path.c_str(), &how, sizeof how)));
  if (covered.fd < 0)
    return fail(errc::refused, "Failed to start device \"" + d.device +
                                   "\": tmpfs-overlay needs the directory " + d.path +
                                   " in the container: " + std::strerror(errno));
  const auto owners = is_copy && ids.count != 0 ? user_namespace_of(ids) : result<int>(-1);
  if (!owners) return owners.error();
  return copy_mount(
      "/proc/self/fd/" + std::to_string(covered.fd),
      {false, true, storage::descriptor(*owners).fd, propagation_kind::private_mount});
}

/// Mounts an overlay on the directory `merged` of the tmpfs that holds its changes.
status mount_memory_overlay(const container& c, const disk& d, const id_range& ids) {
  const auto covered = copy_covered_directory(c, d, ids);
  MUSTER_TRY(covered);
  const storage::descriptor lower(*covered);
  const auto place = memory_place(c, d);
  // Mount options cannot contain every path.
  const storage::descriptor memory(::open(place.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  const auto layers = "/proc/self/fd/" + std::to_string(memory.fd);
  for (const char* name : {"lower", "upper", "work", "merged"}) ::mkdirat(memory.fd, name, 0700);
  MUSTER_TRY(place_mount(lower.fd, place + "/lower"));
  const auto options =
      "lowerdir=" + layers + "/lower,upperdir=" + layers + "/upper,workdir=" + layers + "/work";
  constexpr mode_t passage = 0711;
  if (struct stat about{};
      ::fstat(memory.fd, &about) == 0 &&
      ::fchownat(memory.fd, "upper", about.st_uid, about.st_gid, 0) == 0 &&
      ::fchmodat(memory.fd, "upper", about.st_mode & 07777, 0) == 0 &&
      ::chmod(place.c_str(), passage) == 0 &&
      ::mount("overlay", (place + "/merged").c_str(), "overlay", MS_NODEV, options.c_str()) == 0)
    return ok();
  return memory_failure(d, "cannot mount the overlay");
}

void remove_memory_place(const std::string& place) {
  while (::umount2(place.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) == 0) {
  }
  ::rmdir((place + "/merged").c_str());
  ::rmdir(place.c_str());
}

}  // namespace

result<std::string> provide_memory(const container& c, const disk& d, const id_range& ids) {
  std::istringstream fields(d.options);
  unsigned uid = 0;
  unsigned gid = 0;
  std::string mode;
  std::uint64_t bytes = 0;
  fields >> uid >> gid >> mode >> bytes;
  const auto place = memory_place(c, d);
  const bool is_overlay = d.host_path != "tmpfs:";
  const auto shown = is_overlay ? place + "/merged" : place;
  const auto size = "size=" + (bytes == 0 ? "50%" : std::to_string(bytes));  // the kernel's default
  if (is_memory_mounted(c, d)) {
    if (::mount(nullptr, place.c_str(), nullptr, MS_REMOUNT | memory_mount_flags, size.c_str()) ==
        0)
      return shown;
    return errno == EINVAL ? fail(errc::refused,
                                  "its files need more space than the new size: delete some first")
                           : memory_failure(d, "cannot change its size");
  }
  std::error_code failed;
  std::filesystem::create_directories(place, failed);
  const auto inside = [&](unsigned id) {
    return std::to_string(ids.base + (ids.count == 0 || id < ids.count ? id : 0));
  };
  const auto options = "uid=" + inside(uid) + ",gid=" + inside(gid) + ",mode=" + mode + "," + size;
  if (::mount("tmpfs", place.c_str(), "tmpfs", memory_mount_flags, options.c_str()) != 0)
    return memory_failure(d, "cannot mount a tmpfs");
  if (const auto mounted = is_overlay ? mount_memory_overlay(c, d, ids) : ok(); !mounted) {
    remove_memory_place(place);
    return mounted.error();
  }
  return shown;
}

status check_memory_change(const container& c, const disk& now, const disk& next) {
  if (!is_memory_mounted(c, now))
    return fail(errc::refused,
                "the change would empty the disk, because an earlier release started the "
                "container: restart the container first");
  if (now.host_path == "tmpfs:" || now.path == next.path) return ok();
  return fail(
      errc::refused,
      "another path would empty the overlay: stop the container, or remove the device first");
}

void release_memory(const container& c, const disk& d, bool keeps_place) {
  remove_memory_place(memory_place(c, d));
  std::error_code failed;
  if (keeps_place) std::filesystem::create_directories(memory_place(c, d) + "/merged", failed);
}

void release_memory(const container& c) {
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator(memory_directory(c), none))
    remove_memory_place(entry.path());
  ::rmdir(memory_directory(c).c_str());
}

}  // namespace muster::instances
