#include "tools/box/files/mounts.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"

#include <array>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <functional>
#include <grp.h>
#include <linux/mount.h>
#include <sched.h>
#include <signal.h>
#include <sstream>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr std::pair<propagation_kind, std::uint64_t> propagations[]{
    {propagation_kind::private_mount, MS_PRIVATE},
    {propagation_kind::shared, MS_SHARED},
    {propagation_kind::slave, MS_SLAVE},
    {propagation_kind::unbindable, MS_UNBINDABLE}};

failure system_failure(const std::string& what) {
  return fail(errc::refused, what + ": " + std::strerror(errno));
}

failure cannot_shift(const std::string& place) {
  return fail(
      errc::refused,
      "the file system of " + place +
          " does not support idmapped mounts with this kernel (tmpfs supports them from Linux "
          "6.3, CephFS from 6.7), and unprivileged containers need them: use ext4, XFS or btrfs, "
          "or set "
          "security.privileged=true");
}

bool write_map(pid_t of, const char* file, const std::string& ids) {
  std::ofstream map("/proc/" + std::to_string(of) + "/" + file);
  map << ids;
  map.flush();
  return map.good();
}

/// A user namespace with these mappings, held by its descriptor. The process that it is made for
/// shares this one's memory: a copy of that would be most of the cost.
result<int> make_user_namespace(const std::string& users, const std::string& groups) {
  alignas(16) std::array<char, 16U << 10U> stack{};
  pid_t self = ::getpid();
  const auto wait = [](void* parent) {
    ::syscall(SYS_prctl, PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != *static_cast<const pid_t*>(parent)) return 0;
    return static_cast<int>(::syscall(SYS_ppoll, nullptr, 0, nullptr, nullptr));
  };
  const pid_t child =
      ::clone(wait, stack.data() + stack.size(), CLONE_VM | CLONE_NEWUSER | SIGCHLD, &self);
  if (child < 0) return system_failure("failed to create a user namespace");
  int fd = -1;
  if (write_map(child, "uid_map", users) && write_map(child, "gid_map", groups))
    fd = ::open(("/proc/" + std::to_string(child) + "/ns/user").c_str(), O_RDONLY | O_CLOEXEC);
  const auto made = fd < 0 ? result<int>(system_failure("failed to create a user namespace")) : fd;
  ::kill(child, SIGKILL);
  while (::waitpid(child, nullptr, 0) < 0 && errno == EINTR) continue;  // its stack is here
  return made;
}
result<int> make_user_namespace(const std::string& ids) { return make_user_namespace(ids, ids); }

/// Binds `from` at `to`, owners shifted by the mapping: the image is not copied for it.
status bind_idmapped(const std::string& from, const std::string& to, const std::string& mapping) {
  const auto space = make_user_namespace(mapping);
  if (!space) return space.error();
  const storage::descriptor shifting_by(*space);
  const auto tree = copy_mount(from, {false, false, shifting_by.fd});
  if (!tree) return tree.error();
  const storage::descriptor held(*tree);
  return place_mount(held.fd, to);
}

/// What is shown with other owners for as long as an overlay of it is being mounted.
class shown_layers {
public:
  explicit shown_layers(std::string directory) : directory_(std::move(directory)) {}
  shown_layers(const shown_layers&) = delete;
  shown_layers& operator=(const shown_layers&) = delete;
  ~shown_layers() {
    for (const auto& place : places_) ::umount2(place.c_str(), MNT_DETACH);
  }

  /// Gives where `what` is seen by the mapping. @param name of the place in the directory
  result<std::string> show(const std::string& what, const char* name, const std::string& mapping) {
    auto place = directory_ + name;
    ::mkdir(place.c_str(), 0755);
    if (auto shown = bind_idmapped(what, place, mapping); !shown) return shown.error();
    places_.push_back(place);
    return place;
  }

private:
  std::string directory_;
  std::vector<std::string> places_;
};

/// @param view the upper layer may be in use: nothing is written to it
status mount_layers(std::string lower, const std::string& directory, const std::string& upper,
                    const id_range& ids, bool view) {
  shown_layers shown(directory);
  if (ids.count != 0) {
    auto there = shown.show(lower, "/lower", shifting({}, ids));
    if (!there) return there.error();
    lower = *std::move(there);
  }
  const std::filesystem::path own(upper);
  std::string above = own.parent_path();  // an overlay works beside its upper layer
  if (const auto on_disk = ids_on_disk(upper); on_disk.base != ids.base) {
    auto there = shown.show(above, "/own", shifting_with_root(on_disk, ids));
    if (!there) return there.error();
    above = *std::move(there);
  }
  const auto top = above + "/" + own.filename().string();
  // Whatever the kernel was built for: an upper layer is copied, and carried to other members, as
  // plain files. What an older mount has written about renamed folders is still understood.
  constexpr const char* plain = ",index=off,metacopy=off,redirect_dir=follow";
  const auto options =
      (view ? "lowerdir=" + top + ":" + lower
            : "lowerdir=" + lower + ",upperdir=" + top + ",workdir=" + above + "/work") +
      plain;
  if (::mount("overlay", (directory + "/rootfs").c_str(), "overlay", 0, options.c_str()) != 0)
    return system_failure("overlay");
  return ok();
}

/// This process sees files, and has rights over them, as the container's root.
status enter(pid_t init, bool is_privileged) {
  const auto open = [&](const char* which) {
    return ::open(("/proc/" + std::to_string(init) + "/ns/" + which).c_str(), O_RDONLY | O_CLOEXEC);
  };
  const storage::descriptor user(is_privileged ? -1 : open("user"));
  const storage::descriptor mounts(open("mnt"));
  if (!is_privileged && (::setns(user.fd, CLONE_NEWUSER) != 0 || ::setgroups(0, nullptr) != 0 ||
                         ::setresgid(0, 0, 0) != 0 || ::setresuid(0, 0, 0) != 0))
    return system_failure("cannot enter the container's user namespace");
  if (::setns(mounts.fd, CLONE_NEWNS) != 0)
    return system_failure("cannot enter the container's mount namespace");
  return ok();
}

}  // namespace

result<int> copy_mount(const std::string& from, const mount_wish& how) {
  const unsigned deep = how.is_recursive ? AT_RECURSIVE : 0;
  const int tree = static_cast<int>(
      ::syscall(SYS_open_tree, AT_FDCWD, from.c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | deep));
  if (tree < 0) return system_failure("open_tree");
  mount_attr attributes{};
  // What is mounted on the copy does not come back; nor does what is mounted there later come to
  // one that leaves such things out.
  attributes.propagation = how.is_recursive ? MS_SLAVE : MS_PRIVATE;
  for (const auto& [kind, flag] : propagations)
    if (how.propagation == kind) attributes.propagation = flag;
  if (how.is_read_only) attributes.attr_set |= MOUNT_ATTR_RDONLY;
  if (how.user_namespace >= 0) {
    attributes.attr_set |= MOUNT_ATTR_IDMAP;
    attributes.userns_fd = static_cast<unsigned>(how.user_namespace);
  }
  if (::syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH | deep, &attributes,
                sizeof attributes) == 0)
    return tree;
  auto why = errno == EINVAL && how.user_namespace >= 0 ? cannot_shift(from)
                                                        : system_failure("mount_setattr");
  ::close(tree);
  return why;
}

status check_shiftable(const std::string& place, bool is_recursive, const id_range& ids) {
  const auto space = user_namespace_of(ids);
  if (!space) return space.error();
  const storage::descriptor shifting_by(*space);
  const auto tree = copy_mount(place, {is_recursive, false, shifting_by.fd});
  if (tree) ::close(*tree);
  return tree ? ok() : status(tree.error());
}

status place_mount(int tree, const std::string& to) {
  if (::syscall(SYS_move_mount, tree, "", AT_FDCWD, to.c_str(), MOVE_MOUNT_F_EMPTY_PATH) != 0)
    return system_failure("move_mount");
  return ok();
}

/// The kernel locks the flags of the mounts that are copied into another user namespace.
status lock_mount_flags(int tree, bool is_directory) {
  const auto child =
      static_cast<pid_t>(::syscall(SYS_clone, CLONE_FILES | CLONE_NEWNS | SIGCHLD, 0, 0, 0, 0));
  if (child == 0) {
    const char* place = is_directory ? "/dev" : "/dev/null";
    const bool is_locked = ::mount(nullptr, "/", nullptr, MS_PRIVATE | MS_REC, nullptr) == 0 &&
                           place_mount(tree, place) && ::unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0;
    const auto copy =
        is_locked ? static_cast<int>(::syscall(SYS_open_tree, AT_FDCWD, place,
                                               OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE))
                  : -1;
    ::_exit(copy >= 0 && ::dup3(copy, tree, O_CLOEXEC) >= 0 && ::close(copy) == 0 ? 0 : errno);
  }
  int state = 0;
  if (child < 0 || ::waitpid(child, &state, 0) < 0) return system_failure("clone");
  errno = WIFEXITED(state) ? WEXITSTATUS(state) : EINTR;
  return state == 0 ? ok() : system_failure("Failed to lock the mount flags");
}

status run_inside(pid_t init, bool is_privileged, const std::function<status()>& work) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return system_failure("pipe");
  const pid_t child = ::fork();
  if (child == 0) {
    auto done = enter(init, is_privileged);
    if (done) done = work();
    if (!done) (void)!::write(ends[1], done.error().detail.data(), done.error().detail.size());
    ::_exit(done ? 0 : 1);
  }
  ::close(ends[1]);
  const storage::descriptor said(ends[0]);
  std::string why;
  char part[512];
  for (ssize_t n = 0; (n = ::read(said.fd, part, sizeof part)) > 0;)
    why.append(part, static_cast<std::size_t>(n));
  int state = 0;
  if (child < 0 || ::waitpid(child, &state, 0) < 0) return system_failure("fork");
  return state == 0
             ? ok()
             : status(fail(errc::refused, why.empty() ? "the helper process was killed" : why));
}

status mount_rootfs(const std::string& lower, const std::string& directory,
                    const std::string& upper, const id_range& ids) {
  unmount_rootfs(directory);
  const auto work = std::filesystem::path(upper).parent_path().string() + "/work";
  for (const auto& part : {directory + "/rootfs", work})
    if (::mkdir(part.c_str(), 0755) != 0 && errno != EEXIST)
      return system_failure("cannot create " + part);
  auto mounted = mount_layers(lower, directory, upper, ids, false);
  if (mounted) return mounted;
  return fail(errc::refused,
              "the container's root file system cannot be mounted: " + mounted.error().detail);
}

status mount_view(const std::string& lower, const std::string& directory, const std::string& upper,
                  const id_range& ids) {
  if (::mkdir((directory + "/rootfs").c_str(), 0755) != 0 && errno != EEXIST)
    return system_failure("cannot create " + directory + "/rootfs");
  return mount_layers(lower, directory, upper, ids, true);
}

result<int> copy_unshifted(const std::string& from, const id_range& ids, unsigned first) {
  if (ids.count == 0 && first == 0) return copy_mount(from, {true});
  auto space = make_user_namespace(shifting(ids, {first, first != 0 ? usual_ids : 0}));
  if (!space) return space.error();
  const storage::descriptor held(*space);
  return copy_mount(from, {true, false, held.fd});
}

status bind_unshifted(const std::string& from, const std::string& to, const id_range& ids) {
  const auto tree = copy_unshifted(from, ids);
  if (!tree) return tree.error();
  const storage::descriptor held(*tree);
  return place_mount(held.fd, to);
}

status shift_owners(const std::string& place, const id_range& ids) {
  return bind_idmapped(place, place, shifting({}, ids));
}

status show_shared(const std::string& from, const std::string& to, bool is_recursive,
                   const std::vector<shared_ids>& all, const id_range& ids) {
  auto space = make_user_namespace(mount_map(all, true, ids.base, ids.count),
                                   mount_map(all, false, ids.base, ids.count));
  if (!space) return space.error();
  const storage::descriptor held(*space);
  auto tree = copy_mount(from, {is_recursive, false, held.fd});
  if (!tree) return tree.error();
  const storage::descriptor seen(*tree);
  return place_mount(seen.fd, to);
}

result<int> user_namespace_of(const id_range& ids) {
  return make_user_namespace(shifting({}, ids));
}

status enter_ids(const id_range& ids) {
  auto space = user_namespace_of(ids);
  if (!space) return space.error();
  const storage::descriptor held(*space);
  return enter_user_namespace(held.fd);
}

status enter_user_namespace(int space) {
  if (::setns(space, CLONE_NEWUSER) != 0 || ::setgroups(0, nullptr) != 0 ||
      ::setresgid(0, 0, 0) != 0 || ::setresuid(0, 0, 0) != 0)
    return system_failure("the user namespace cannot be entered");
  return ok();
}

void unmount_rootfs(const std::string& directory) {
  for (const auto* place : {"/rootfs", "/lower", "/own"})  // layers: who mounted them was killed
    while (!storage::find_anchor(directory + place) &&
           ::umount2((directory + place).c_str(), MNT_DETACH) == 0) {
    }
}

result<bool> try_overlay(const std::string& scratch, const id_range& ids) {
  namespace fs = std::filesystem;
  std::error_code failed;
  unmount_rootfs(scratch);
  fs::remove_all(scratch, failed);
  for (const char* part : {"/image", "/upper"})
    if (!failed) fs::create_directories(scratch + part, failed);
  if (failed) return fail(errc::refused, "cannot create " + scratch + ": " + failed.message());
  errno = 0;
  auto mounted = mount_rootfs(scratch + "/image", scratch, scratch + "/upper", ids);
  const int code = errno;
  unmount_rootfs(scratch);
  fs::remove_all(scratch, failed);
  if (mounted) return true;
  for (const int never : {EINVAL, ENODEV, EOPNOTSUPP, ENOSYS, EPERM})
    if (code == never) return false;
  return mounted.error();
}

}  // namespace muster::instances
