#include "tools/box/files/file_server.hpp"

#include "actors/host/sftp/server.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/file_server_locks.hpp"
#include "tools/box/files/root.hpp"

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <functional>
#include <grp.h>
#include <linux/capability.h>
#include <linux/mount.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

namespace muster::instances {

namespace {

status cannot(const std::string& what) {
  return fail(errc::refused, what + ": " + std::strerror(errno));
}

struct flock byte_of(const std::string& tree, short type) {
  struct flock one{};
  one.l_type = type;
  one.l_whence = SEEK_SET;
  one.l_start = static_cast<off_t>(std::hash<std::string>{}(tree) >> 2);
  one.l_len = 1;
  return one;
}

// --- into the container

struct place {
  const container& what;
  id_range ids;
  layout how;
  pid_t init = 0;      ///< 0: it does not run, and its lock is held
  int lock_file = -1;  ///< stays open
};

/// Of this process; what is around it is gone.
status make_root(const std::string& mounted) {
  if (::chdir(mounted.c_str()) != 0 || ::syscall(SYS_pivot_root, ".", ".") != 0 ||
      ::umount2(".", MNT_DETACH) != 0)
    return cannot("cannot enter " + mounted);
  return ok();
}

/// All who serve the files of a container that does not run share one mount of them: two would not
/// see what the other does.
status mount_stopped(const place& p) {
  const auto same = byte_of(tree_name(p.what, p.how), F_WRLCK);
  if (const auto other = lock_holder_of(p.lock_file, same)) {
    const storage::descriptor held(open_process(other));
    if (held.fd >= 0 && lock_holder_of(p.lock_file, same) == other &&
        ::setns(held.fd, CLONE_NEWNS) == 0)
      return ok();
  }
  if (auto ended = end_lock_holders(p.lock_file); !ended)
    return ended;  // of what it was before a restore
  // This may mount a new volume, which must happen in musterd's namespace.
  if (const auto tree = find_tree(p.what, p.how); !tree) return tree.error();
  if (::unshare(CLONE_NEWNS) != 0 || ::mount("", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0)
    return cannot("failed to create a mount namespace");
  auto root = lay_out(p.what, p.how, p.ids);
  if (!root) return root.error();
  if (p.how == layout::copy) {  // a folder, which has to be a mount
    if (auto shifted = p.ids.count != 0 ? shift_owners(*root, p.ids) : ok(); !shifted)
      return shifted;
    if (p.ids.count == 0 &&
        ::mount(root->c_str(), root->c_str(), nullptr, MS_BIND | MS_REC, nullptr) != 0)
      return cannot("cannot bind " + *root);
  }
  return make_root(*root);
}

/// Devices are no files here, whoever has made them.
status close_devices() {
  mount_attr attributes{};
  attributes.attr_set = MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC;
  if (::chdir("/") != 0 || ::syscall(SYS_mount_setattr, AT_FDCWD, "/", AT_RECURSIVE, &attributes,
                                     sizeof attributes) != 0)
    return cannot("mount_setattr");
  return ok();
}

/// What the container's root may do with files, and nothing else.
status keep_rights_over_files() {
  constexpr std::uint32_t kept =
      1U << CAP_CHOWN | 1U << CAP_DAC_OVERRIDE | 1U << CAP_FOWNER | 1U << CAP_FSETID;
  __user_cap_header_struct head{_LINUX_CAPABILITY_VERSION_3, 0};
  const __user_cap_data_struct wanted[2]{{kept, kept, 0}, {0, 0, 0}};
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || ::syscall(SYS_capset, &head, wanted) != 0)
    return cannot("capset");
  return ok();
}

status enter_running(const place& p) {
  const storage::descriptor init(open_process(p.init));
  const int own = p.ids.count != 0 ? CLONE_NEWUSER : 0;
  if (init.fd < 0 || ::setns(init.fd, CLONE_NEWNS | own) != 0 || ::setgroups(0, nullptr) != 0 ||
      ::setresgid(0, 0, 0) != 0 || ::setresuid(0, 0, 0) != 0 || ::unshare(CLONE_NEWNS) != 0)
    return cannot("cannot enter the container's namespaces");
  return close_devices();
}

status enter_stopped(const place& p) {
  const auto space = p.ids.count != 0 ? user_namespace_of(p.ids) : result<int>(-1);
  if (!space) return space.error();
  const storage::descriptor held(*space);
  if (auto mounted = mount_stopped(p); !mounted) return mounted;
  if (auto closed = close_devices(); !closed) return closed;
  return held.fd >= 0 ? enter_user_namespace(held.fd) : ok();
}

status enter(const place& p) {
  if (auto entered = p.init != 0 ? enter_running(p) : enter_stopped(p); !entered) return entered;
  return keep_rights_over_files();
}

// --- the process

/// Until the peer closes or talks nonsense.
void serve(int peer) {
  constexpr std::size_t answers_bytes_max = 1u << 20;
  sftp::server files;
  sftp::packet_cutter in;
  std::string part(256u << 10, '\0');
  for (;;) {
    const auto n = ::read(peer, part.data(), part.size());
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return;
    in.add({part.data(), static_cast<std::size_t>(n)});
    std::string answers;
    while (const auto packet = in.next()) {
      auto answer = files.answer(*packet);
      if (!answer) return;
      answers += *answer;
      if (answers.size() < answers_bytes_max) continue;
      if (!storage::write_all(peer, answers)) return;
      answers.clear();
    }
    if (!storage::write_all(peer, answers) || in.is_broken()) return;
    in.forget();
  }
}

/// Nothing of the helper is left in it but the connection, and the word that it has begun.
[[noreturn]] void become_server(const std::function<status()>& enter, int told) {
  ::setsid();
  ::signal(SIGPIPE, SIG_IGN);
  ::dup2(told, STDERR_FILENO);
  ::close_range(STDERR_FILENO + 1, ~0U, 0);
  const auto begun = enter();
  (void)storage::write_all(STDERR_FILENO, begun ? "." : begun.error().detail);
  if (!begun) ::_exit(1);
  ::dup2(STDOUT_FILENO, STDERR_FILENO);  // nowhere
  ::umask(0);
  serve(STDIN_FILENO);
  ::_exit(0);
}

status begin_server(const std::function<status()>& enter) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return cannot("pipe");
  const storage::descriptor here(ends[0]);
  const pid_t child = ::fork();
  if (child == 0) become_server(enter, ends[1]);
  ::close(ends[1]);
  if (child < 0) return cannot("fork");
  char text[1024];
  const auto n = ::read(here.fd, text, sizeof text);
  if (n == 1 && text[0] == '.') return ok();
  return fail(errc::refused, n > 0 ? std::string(text, static_cast<std::size_t>(n))
                                   : "the file server process of the instance exited unexpectedly");
}

/// With the lock that it is known by.
status enter_locked(place p) {
  const auto directory = container_directory(p.what.data_dir, p.what.id);
  p.lock_file = open_lock(directory);
  auto own = byte_of(tree_name(p.what, p.how), F_RDLCK);
  if (::fcntl(p.lock_file, F_SETLK, &own) != 0) return cannot("cannot lock " + directory);
  const auto run = load_run_mark(directory);
  if (p.init != 0 && (!run || run->init.pid != p.init || !is_alive(run->init)))
    return fail(errc::refused, "the instance has just been stopped; try again");
  return enter(p);
}

status enter_folder(const std::string& folder) {
  const auto mine = byte_of(folder, F_RDLCK);
  if (::fcntl(open_lock(folder + "/.."), F_SETLK, &mine) != 0)
    return cannot("cannot lock " + folder);
  if (::unshare(CLONE_NEWNS) != 0 || ::mount("", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0)
    return cannot("failed to create a mount namespace");
  if (::mount(folder.c_str(), folder.c_str(), nullptr, MS_BIND, nullptr) != 0)
    return cannot("cannot bind " + folder);
  if (auto entered = make_root(folder); !entered) return entered;
  if (auto closed = close_devices(); !closed) return closed;
  return keep_rights_over_files();
}

status enter_mounted(const std::string& root, const id_range& ids) {
  const auto space = ids.count != 0 ? user_namespace_of(ids) : result<int>(-1);
  if (!space) return space.error();
  const storage::descriptor held(*space);
  if (::chdir(root.c_str()) != 0 || ::chroot(".") != 0) return cannot("cannot enter " + root);
  if (auto entered = held.fd >= 0 ? enter_user_namespace(held.fd) : ok(); !entered) return entered;
  return keep_rights_over_files();
}

status in_own_process(const std::function<status()>& work) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return cannot("pipe");
  const storage::descriptor here(ends[0]);
  const pid_t child = ::fork();
  if (child == 0) {
    const auto done = work();
    (void)storage::write_all(ends[1], done ? "." : done.error().detail);
    ::_exit(0);
  }
  ::close(ends[1]);
  if (child < 0) return cannot("fork");
  char text[1024];
  const auto n = ::read(here.fd, text, sizeof text);
  ::waitpid(child, nullptr, 0);
  if (n == 1 && text[0] == '.') return ok();
  return fail(errc::refused,
              n > 0 ? std::string(text, static_cast<std::size_t>(n))
                    : "the helper process in the container's root file system exited unexpectedly");
}

}  // namespace

status serve_files(const container& c) {
  if (::geteuid() != 0)
    return fail(errc::refused, "access to instance files requires a server that runs as root");
  const auto directory = container_directory(c.data_dir, c.id);
  const auto who = load_container_identity(directory);
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, c); !ours) return ours;
  const auto ids = file_ids_of(c);
  if (!ids) return ids.error();
  const auto init = [&]() -> pid_t {
    const auto run = load_run_mark(directory);
    return run && is_alive(run->init) ? run->init.pid : 0;
  };
  const auto begin = [&](pid_t pid) {
    const place p{c, pid != 0 ? ids_inside(pid) : *ids, who->how, pid};
    return begin_server([&] { return enter_locked(p); });
  };
  if (const auto pid = init(); pid != 0) return begin(pid);
  const auto lock = container_lock::take(directory);  // whoever starts it comes before or after
  if (!lock) return lock.error();
  return begin(init());
}

status serve_folder(const std::string& folder) {
  return begin_server([&] { return enter_folder(folder); });
}

status work_inside(const container& c, layout how, const std::function<status()>& work) {
  const auto ids = file_ids_of(c);
  if (!ids) return ids.error();
  return in_own_process([&] {
    auto entered = enter({c, *ids, how});
    return entered ? work() : entered;
  });
}

status add_inside(const std::string& root, const id_range& ids, const std::function<void()>& work) {
  return in_own_process([&] {
    auto entered = enter_mounted(root, ids);
    if (entered) work();
    return entered;
  });
}

status run_in_child(const std::function<status()>& work) { return in_own_process(work); }

}  // namespace muster::instances
