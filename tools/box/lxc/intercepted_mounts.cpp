#include "tools/box/lxc/intercepted_mounts.hpp"

#include "actors/host/limits/mount_policy.hpp"
#include "actors/host/limits/oom_priority.hpp"
#include "actors/host/limits/user_ids.hpp"
#include "actors/host/tree.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "tools/box/child_process.hpp"
#include "tools/box/files/mounts.hpp"

#include <algorithm>
#include <deque>
#include <fcntl.h>
#include <fstream>
#include <linux/capability.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

struct mount_call {
  std::string source;
  std::string target;
  std::string type;
  std::uint64_t flags = 0;
  std::string options;
};

/// The flags without an attribute are options of the file system.
constexpr struct {
  std::uint64_t flag;
  const char* option;
  unsigned attribute;
} mount_flags[]{{MS_RDONLY, "ro", 0},
                {MS_SYNCHRONOUS, "sync", 0},
                {MS_DIRSYNC, "dirsync", 0},
                {MS_NOSUID, "nosuid", MOUNT_ATTR_NOSUID},
                {MS_NOEXEC, "noexec", MOUNT_ATTR_NOEXEC},
                {MS_NOATIME, "noatime", MOUNT_ATTR_NOATIME}};

/// Takes over the caller's cgroups, namespaces, root and working directory.
bool enter_caller(const intercepted_call& call, std::initializer_list<const char*> namespaces) {
  const storage::descriptor root(::openat(call.process, "root", O_PATH | O_CLOEXEC));
  const storage::descriptor current(::openat(call.process, "cwd", O_PATH | O_CLOEXEC));
  std::deque<storage::descriptor> opened;
  for (const char* name : namespaces)
    opened.emplace_back(::openat(call.process, name, O_RDONLY | O_CLOEXEC));
  return call.join_cgroups() &&
         std::ranges::all_of(opened, [](const auto& one) { return ::setns(one.fd, 0) == 0; }) &&
         ::fchdir(root.fd) == 0 && ::chroot(".") == 0 && ::fchdir(current.fd) == 0;
}

int mount_by_kernel(const intercepted_call& call, const mount_call& what, int user_namespace,
                    bool shifts_owners) {
  auto options = units::list(what.options);
  if (what.type == "hugetlbfs") {
    const auto root = std::to_string(ids_inside(call.init).base);
    options.insert(options.end(), {"uid=" + root, "gid=" + root});
    shifts_owners = false;
  }
  unsigned attributes = MOUNT_ATTR_NODEV;
  for (const auto& one : mount_flags) {
    if ((what.flags & one.flag) == 0) continue;
    attributes |= one.attribute;
    if (one.attribute == 0) options.emplace_back(one.option);
  }
  if (!what.source.empty()) options.push_back("source=" + what.source);
  if (!enter_caller(call, {"ns/net", "ns/mnt"})) return EPERM;
  const storage::descriptor context(::fsopen(what.type.c_str(), FSOPEN_CLOEXEC));
  if (context.fd < 0) return errno;
  for (const auto& option : options) {
    const auto name = option.substr(0, option.find('='));
    const char* value = name == option ? nullptr : option.c_str() + name.size() + 1;
    if (!name.empty() && ::fsconfig(context.fd, value ? FSCONFIG_SET_STRING : FSCONFIG_SET_FLAG,
                                    name.c_str(), value, 0) != 0)
      return errno;
  }
  if (::fsconfig(context.fd, FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0) return errno;
  const storage::descriptor tree(::fsmount(context.fd, FSMOUNT_CLOEXEC, attributes));
  mount_attr shift{MOUNT_ATTR_IDMAP, 0, 0, static_cast<unsigned>(user_namespace)};
  if (tree.fd < 0 ||
      (shifts_owners && ::mount_setattr(tree.fd, "", AT_EMPTY_PATH, &shift, sizeof shift) != 0))
    return errno;
  return ::move_mount(tree.fd, "", AT_FDCWD, what.target.c_str(),
                      MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_SYMLINKS) == 0
             ? 0
             : errno;
}

/// Makes the next program run under the caller's AppArmor profile, if there is one.
bool inherit_apparmor_profile(const intercepted_call& call) {
  const auto label = host::text_in(call.directory() + "/attr/apparmor/current");
  return label.empty() || label == "unconfined" ||
         static_cast<bool>(std::ofstream("/proc/self/attr/apparmor/exec")
                           << "exec " << label.substr(0, label.rfind(" (")) << std::flush);
}

/// The program comes from the container, so it runs there as the container's root.
int mount_by_fuse(const intercepted_call& call, const mount_call& what, int user_namespace,
                  const std::string& program) {
  std::string options = "allow_other,default_permissions";
  for (const auto& one : mount_flags)
    if ((what.flags & one.flag) != 0) options += std::string(",") + one.option;
  if (!what.options.empty()) options += "," + what.options;
  if (!inherit_apparmor_profile(call) || !inherit_oom_priority(call.init) ||
      !enter_caller(call, {"ns/cgroup", "ns/ipc", "ns/net", "ns/pid", "ns/uts", "ns/mnt"}) ||
      !enter_user_namespace(user_namespace) || ::prctl(PR_SET_DUMPABLE, 0) != 0)
    return EPERM;
  ::closefrom(STDERR_FILENO + 1);
  ::clearenv();
  ::setenv("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", 1);
  constexpr int not_installed = 127;
  auto child = child_process::start([&] {
    ::execlp(program.c_str(), program.c_str(), what.source.c_str(), what.target.c_str(), "-o",
             options.c_str(), nullptr);
    return not_installed;
  });
  if (!child) return errno;
  const int code = child.wait().value_or(EXIT_FAILURE);
  return code == 0 ? 0 : code == not_installed ? ENODEV : EINVAL;
}

}  // namespace

int perform_mount(const container& c, const intercepted_call& call) {
  const auto& arguments = call.what.data.args;
  mount_call what{call.text_at(arguments[0]), call.text_at(arguments[1]),
                  call.text_at(arguments[2]), arguments[3], call.text_at(arguments[4])};
  if ((what.flags & MS_MGC_MSK) == MS_MGC_VAL) what.flags &= ~std::uint64_t{MS_MGC_MSK};
  const auto policy = load_mount_policy(c);
  if (!policy || (what.flags & (MS_SHARED | MS_PRIVATE | MS_SLAVE | MS_UNBINDABLE)) != 0 ||
      !call.has(CAP_SYS_ADMIN) || call.is_in_privileged_container())
    return left_to_kernel;
  const storage::descriptor users(::openat(call.process, "ns/user", O_RDONLY | O_CLOEXEC));
  if (const auto program = value_in(policy->fuse_programs, what.type); !program.empty())
    return mount_by_fuse(call, what, users.fd, program);
  return std::ranges::count(policy->allowed, what.type) != 0
             ? mount_by_kernel(call, what, users.fd, policy->shifts_owners)
             : left_to_kernel;
}

}  // namespace muster::instances
