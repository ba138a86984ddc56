#include "tools/box/lxc/intercepted_calls.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/host/tree.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/harmless_devices.hpp"
#include "storage/instances/container_files.hpp"
#include "tools/box/child_process.hpp"
#include "tools/box/lxc/intercepted_bpf.hpp"
#include "tools/box/lxc/intercepted_mounts.hpp"

#include <algorithm>
#include <climits>
#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <grp.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <sched.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

namespace muster::instances {

namespace {

class calling_process {
public:
  explicit calling_process(const intercepted_call& call)
      : call_(call),
        path_(call.directory()),
        capabilities_(status_number(path_, "CapEff", 16).value_or(0)) {}

  [[nodiscard]] int make_node(int directory, std::uint64_t name, std::uint64_t mode,
                              std::uint64_t number) const {
    const dev_t device = static_cast<std::uint32_t>(number);
    const bool is_whiteout = device == 0;
    if (!S_ISCHR(mode) || !(is_whiteout || storage::is_harmless_device(device)) ||
        !call_.has(CAP_MKNOD))
      return left_to_kernel;
    const std::filesystem::path path = call_.text_at(name);
    ::umask(static_cast<mode_t>(status_number(path_, "Umask", 8).value_or(022)));
    const storage::descriptor parent(open_writable_directory(directory, path.parent_path() / "."));
    if (parent.fd < 0 || !path.has_filename()) return left_to_kernel;
    return ::mknodat(parent.fd, path.filename().c_str(), S_IFCHR | (mode & 0777), device) == 0
               ? 0
               : errno;
  }

  [[nodiscard]] int set_attribute() const {
    constexpr const char* opaque = "trusted.overlay.opaque";
    const auto& arguments = call_.what.data.args;
    if (!call_.has(CAP_SYS_ADMIN) || call_.text_at(arguments[1]) != opaque || arguments[3] != 1 ||
        !call_.text_at(arguments[2]).starts_with('y'))
      return left_to_kernel;
    const storage::descriptor directory(
        open_writable_directory(AT_FDCWD, call_.text_at(arguments[0])));
    if (directory.fd < 0) return left_to_kernel;
    return ::fsetxattr(directory.fd, opaque, "y", 1, static_cast<int>(arguments[4])) == 0 ? 0
                                                                                          : errno;
  }

  [[nodiscard]] int set_scheduler() const {
    const auto& arguments = call_.what.data.args;
    sched_param priority{};
    if (!call_.has(CAP_SYS_NICE) || ::pread(call_.memory, &priority, sizeof priority,
                                            static_cast<off_t>(arguments[2])) != sizeof priority)
      return left_to_kernel;
    const auto target = host_pid_of(static_cast<std::uint32_t>(arguments[0]));
    if (target == 0) return left_to_kernel;
    return ::sched_setscheduler(target, static_cast<int>(arguments[1]), &priority) == 0 ? 0 : errno;
  }

  [[nodiscard]] int report_system(const container& c) const {
    struct sysinfo info{};
    const auto init = mark_of(call_.init);
    if (::sysinfo(&info) != 0 || !init) return left_to_kernel;
    const container_cgroups groups(c.data_dir, c.id);
    if (const auto limit = groups.number({"memory.max", "memory.limit_in_bytes"}); limit != 0)
      info.totalram = std::min(info.totalram, limit);
    info.freeram =
        info.totalram -
        std::min(info.totalram, groups.number({"memory.current", "memory.usage_in_bytes"}));
    info.sharedram = info.bufferram = 0;
    if (groups.text("memory.swap.max").find_first_of("0123456789") == 0)
      info.totalswap = std::min(info.totalswap, groups.number({"memory.swap.max"}));
    info.freeswap =
        info.totalswap - std::min(info.totalswap, groups.number({"memory.swap.current"}));
    info.procs = static_cast<std::uint16_t>(groups.number({"pids.current"}));
    info.uptime -=
        static_cast<long>(units::number(init->since).value_or(0)) / ::sysconf(_SC_CLK_TCK);
    return ::pwrite(call_.memory, &info, sizeof info,
                    static_cast<off_t>(call_.what.data.args[0])) == sizeof info
               ? 0
               : EFAULT;
  }

private:
  /// Finds a thread of the caller, or a process in the caller's PID namespace. Returns 0 if there
  /// is none.
  [[nodiscard]] pid_t host_pid_of(std::uint32_t inner) const {
    if (inner == 0) return static_cast<pid_t>(call_.what.pid);
    for (const std::string& list : {path_ + "/task/", std::string("/proc/")})
      for (const auto& name : host::names_in(list))
        if (shares_namespace(list + name, path_, "pid") &&
            status_number(list + name, "NSpid") == inner)
          return static_cast<pid_t>(units::number(name).value_or(0));
    return 0;
  }

  /// Opens a directory that the caller may write to, or returns -1. A child resolves the path with
  /// the caller's root and rights, so that no link leads anywhere else. Afterwards, new files of
  /// this process belong to the caller.
  [[nodiscard]] int open_writable_directory(int relative_to, const std::string& path) const {
    const auto base = relative_to == AT_FDCWD || path.starts_with('/')
                          ? "cwd"
                          : "fd/" + std::to_string(relative_to);
    const storage::descriptor start(::openat(call_.process, base.c_str(), O_PATH | O_CLOEXEC));
    const storage::descriptor users(::openat(call_.process, "ns/user", O_RDONLY | O_CLOEXEC));
    storage::descriptor slot(::openat(call_.process, "root", O_PATH | O_CLOEXEC));
    const auto uid = status_number(path_, "Uid");
    const auto gid = status_number(path_, "Gid");
    if (!uid || !gid || ::setgroups(0, nullptr) != 0) return -1;
    ::setfsgid(static_cast<gid_t>(*gid));
    ::setfsuid(static_cast<uid_t>(*uid));
    if (!set_effective_capabilities(UINT64_MAX)) return -1;  // setfsuid has dropped some
    auto child = child_process::start_sharing_descriptors([&] {
      const bool is_found =
          ::fchdir(slot.fd) == 0 && ::chroot(".") == 0 && ::setns(users.fd, CLONE_NEWUSER) == 0 &&
          set_effective_capabilities(capabilities_) &&
          ::dup2(::openat(start.fd, path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC), slot.fd) >=
              0 &&
          ::syscall(SYS_faccessat2, slot.fd, ".", W_OK | X_OK, AT_EACCESS) == 0;
      return is_found ? 0 : 1;
    });
    return child.wait() == 0 ? std::exchange(slot.fd, -1) : -1;
  }

  const intercepted_call& call_;
  const std::string path_;
  const std::uint64_t capabilities_;
};

}  // namespace

int perform_call(const container& c, const intercepted_call& call) {
  const auto& data = call.what.data;
  if ((data.arch & __AUDIT_ARCH_64BIT) == 0) return left_to_kernel;  // its calls have other numbers
  const calling_process caller(call);
#ifdef SYS_mknod
  if (data.nr == SYS_mknod)
    return caller.make_node(AT_FDCWD, data.args[0], data.args[1], data.args[2]);
#endif
  if (data.nr == SYS_mknodat)
    return caller.make_node(static_cast<int>(data.args[0]), data.args[1], data.args[2],
                            data.args[3]);
  if (data.nr == SYS_mount) return perform_mount(c, call);
  if (data.nr == SYS_bpf) return load_device_program(call);
  if (data.nr == SYS_setxattr) return caller.set_attribute();
  if (data.nr == SYS_sched_setscheduler) return caller.set_scheduler();
  return data.nr == SYS_sysinfo ? caller.report_system(c) : left_to_kernel;
}

}  // namespace muster::instances
