#include "tools/box/lxc/lxc_config.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/disk_size.hpp"
#include "actors/host/limits/lxcfs.hpp"
#include "actors/host/limits/mount_policy.hpp"
#include "actors/host/limits/syscall_policy.hpp"
#include "actors/host/process/process.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/folder_modes.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "tools/box/devices/disks.hpp"
#include "tools/box/devices/hooks.hpp"
#include "tools/box/devices/nics.hpp"
#include "tools/box/files/mounts.hpp"
#include "tools/box/files/root.hpp"
#include "tools/box/lxc/interceptor.hpp"
#include "tools/box/lxc/lxcfs_mounts.hpp"
#include "tools/box/oci/application_start.hpp"

#include <cctype>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* unprivileged = "/usr/share/lxc/config/userns.conf";

/// Sets items one after the other; remembers the first that was refused.
class items {
public:
  explicit items(lxc_container* lxc) : lxc_(lxc) {}
  void set(const std::string& key, const std::string& value) {
    if (!refused_.empty()) return;
    if (!lxc_->set_config_item(lxc_, key.c_str(), value.c_str())) refused_ = key + " = " + value;
  }
  void clear(const std::string& key) { lxc_->clear_config_item(lxc_, key.c_str()); }
  /// For keys only one of the two cgroup versions knows.
  void try_set(const std::string& key, const std::string& value) {
    lxc_->set_config_item(lxc_, key.c_str(), value.c_str());
  }
  [[nodiscard]] status result() const {
    return refused_.empty()
               ? ok()
               : status(fail(errc::refused, "liblxc rejected the setting " + refused_));
  }

  /// Takes the scripts of `package` out again.
  void drop_hooks(const std::string& key, const std::string& package) {
    std::istringstream lines(lxc_values_of(*lxc_, key));
    lxc_->clear_config_item(lxc_, key.c_str());
    for (std::string line; std::getline(lines, line);)
      if (!line.starts_with(package)) set(key, line);
  }

private:
  lxc_container* lxc_;
  std::string refused_;
};

/// Its own scripts do the same by a dozen processes, and sleep for half a second at each end.
status set_lxcfs(items& to, const container& c) {
  for (const char* key : {"lxc.hook.mount", "lxc.hook.post-stop"})
    to.drop_hooks(key, "/usr/share/lxcfs/");
  const bool has_own = c.config.contains(own_lxcfs_key);
  if (auto started = has_own ? start_own_lxcfs(c) : ok(); !started) return started;
  if (!has_own && lxcfs_run().empty()) return ok();
  const auto served = has_own ? own_lxcfs_directory(c) : lxcfs_directory;
  const auto bind = [&](const std::string& from, const std::string& inside) {
    to.set("lxc.mount.entry", as_fstab_field(from) + " " + inside + " none bind,optional 0 0");
  };
  for (const auto& file : lxcfs_files(served)) bind(served / file, file);
  bind(served, lxcfs_directory.relative_path());  // for nested containers
  return ok();
}

/// What VPNs, FUSE and systemd look for, as on any server. What this one has not is left out.
void set_views(items& to, bool is_privileged) {
  constexpr const char* all[]{"/dev/fuse",
                              "/dev/net/tun",
                              "/sys/firmware/efi/efivars",
                              "/sys/fs/pstore",
                              "/sys/kernel/config",
                              "/sys/kernel/debug",
                              "/sys/kernel/security",
                              "/sys/kernel/tracing"};
  for (const std::string path : all) {
    struct stat about{};
    if (::stat(path.c_str(), &about) != 0) continue;
    to.set("lxc.mount.entry",
           path + " " + path.substr(1) + " none " +
               (S_ISDIR(about.st_mode) ? "rbind,create=dir" : "bind,create=file") +
               ",optional 0 0");
  }
  if (!is_privileged) return;  // there a rule would be the only one, and refuse all else
  for (const char* key : {"lxc.cgroup.devices.allow", "lxc.cgroup2.devices.allow"})
    to.try_set(key, right_to_tun);
}

/// Programs inside ask there about their instance.
void set_guest_api(items& to, const container& c) {
  if (units::flag(value_in(c.config, "security.guestapi")).value_or(true))
    to.set("lxc.mount.entry",
           c.data_dir + paths::guest_api + " dev/incus none bind,ro,create=dir,optional 0 0");
}

/// The driver's files of this server are shown in it, by NVIDIA's program and liblxc's hook.
status set_nvidia(items& to, const container& c) {
  constexpr const char* hook = "/usr/share/lxc/hooks/nvidia";
  if (!units::is_true(value_in(c.config, "nvidia.runtime"))) return ok();
  if (::access(hook, X_OK) != 0 || !host::has_program("nvidia-container-cli"))
    return fail(errc::refused,
                "nvidia.runtime needs the program nvidia-container-cli: install NVIDIA's package "
                "libnvidia-container-tools on this server");
  const auto say = [&](const char* name, const char* key, const char* otherwise) {
    const auto value = value_in(c.config, key);
    if (!value.empty() || *otherwise)
      to.set("lxc.environment", std::string(name) + "=" + (value.empty() ? otherwise : value));
  };
  to.set("lxc.environment", "NVIDIA_VISIBLE_DEVICES=all");
  say("NVIDIA_DRIVER_CAPABILITIES", "nvidia.driver.capabilities", "compute,utility");
  say("NVIDIA_REQUIRE_CUDA", "nvidia.require.cuda", "");
  say("NVIDIA_REQUIRE_DRIVER", "nvidia.require.driver", "");
  to.set("lxc.hook.mount", hook);
  return ok();
}

status set_syscall_policy(items& to, const container& c) {
  const auto compat_mark = container_directory(c.data_dir, c.id) + compat_filter_name;
  ::unlink(compat_mark.c_str());
  if (auto stored = store_mount_policy(c, true); !stored) return stored;
  const auto first = c.config.lower_bound("security.syscalls.");
  if (first == c.config.end() || !first->first.starts_with("security.syscalls.")) return ok();
  const auto by_default = storage::read_file("/usr/share/lxc/config/common.seccomp");
  const auto policy = by_default ? syscall_policy_of(c.config, *by_default) : by_default;
  if (!policy) return policy.error();
  if (denies_compat_calls(c.config)) {
    if (auto marked = storage::write_passing_file(compat_mark, ""); !marked) return marked;
    if (auto filtered = filter_compat_calls(); !filtered) return filtered;
  }
  to.clear("lxc.seccomp.profile");
  if (policy->empty()) return ok();
  const auto path = container_directory(c.data_dir, c.id) + "/seccomp";
  to.set("lxc.seccomp.profile", path);
  // Otherwise liblxc skips the policy if this process already has a filter.
  to.set("lxc.seccomp.allow_nesting", "1");
  if (!interception_rules_of(c.config).empty()) {
    const auto socket = start_interceptor(c);
    if (!socket) return socket.error();
    to.set("lxc.seccomp.notify.proxy", "unix:" + *socket);
  }
  return storage::write_passing_file(path, *policy);
}

void set_limits(items& to, const container& c) {
  for (const auto& limit : all_limits(c)) {
    if (!limit.is_set || !limit.is_sure) continue;
    if (!limit.v1.file.empty()) to.try_set("lxc.cgroup." + limit.v1.file, limit.v1.value);
    if (!limit.v2.file.empty()) to.try_set("lxc.cgroup2." + limit.v2.file, limit.v2.value);
  }
}

void set_cgroups(items& to, const container& c) {
  const auto tree = cgroup_tree(c.data_dir, c.id);
  to.set("lxc.cgroup.dir.container", tree + "/container");
  to.set("lxc.cgroup.dir.monitor", tree + "/monitor");
  to.set("lxc.cgroup.dir.monitor.pivot", "muster/pivot");
}

/// Without that profile, or without AppArmor, liblxc chooses.
void set_profile(items& to, const std::string& profile) {
  const auto loaded = storage::read_file("/sys/kernel/security/apparmor/profiles");
  if (loaded && loaded->find(profile + " (") != std::string::npos)
    to.set("lxc.apparmor.profile", profile);
}

/// The kernel knows what their root may write in /proc: sysctls of their own among it.
void set_unprivileged(items& to) {
  to.set("lxc.include", unprivileged);
  to.set("lxc.mount.auto", "proc:rw");
}

void set_ids(items& to, unsigned base, unsigned count) {
  set_unprivileged(to);
  // It comes with the package and denies less than liblxc's: systemd works in there.
  set_profile(to, "muster-container");
  const auto range = " 0 " + std::to_string(base) + " " + std::to_string(count);
  to.set("lxc.idmap", "u" + range);
  to.set("lxc.idmap", "g" + range);
}

/// The container's users are others here: they must be able to pass through every folder above.
status check_passage(const std::string& directory) {
  std::error_code ignored;
  for (auto p = std::filesystem::weakly_canonical(directory, ignored).parent_path();
       p != p.root_path(); p = p.parent_path()) {
    struct stat s{};
    if (::stat(p.c_str(), &s) == 0 && !(s.st_mode & S_IXOTH))
      return fail(errc::refused, "unprivileged containers cannot traverse the directory " +
                                     p.string() + ": allow it with chmod o+x " + p.string());
  }
  return ok();
}

status set_rootfs_as_root(items& to, const container& c, layout how, const id_range& ids) {
  const auto directory = container_directory(c.data_dir, c.id);
  if (ids.count != 0) {
    if (auto open = check_passage(directory); !open) return open;
    set_ids(to, ids.base, ids.count);
  } else if (units::is_true(value_in(c.config, "security.nesting"))) {
    set_profile(to, "lxc-container-default-with-nesting");
  }
  auto root = lay_out(c, how, ids);
  if (!root) return root.error();
  to.set("lxc.rootfs.path", "dir:" + *root);
  if (ids.count != 0 && how == layout::copy) {
    if (auto can = check_shiftable(*root, false, ids); !can) return can;
    to.set("lxc.rootfs.options", "idmap=container");
  }
  set_cgroups(to, c);
  return ok();
}

/// As an ordinary user: one id, and liblxc mounts the overlay inside the user namespace.
status set_rootfs_as_user(items& to, const container& c) {
  set_unprivileged(to);
  to.set("lxc.idmap", "u 0 " + std::to_string(::geteuid()) + " 1");
  to.set("lxc.idmap", "g 0 " + std::to_string(::getegid()) + " 1");
  auto upper = find_tree(c, layout::overlay);
  if (!upper) return upper.error();
  to.set("lxc.rootfs.path", "overlay:" + lower_of(c) + ":" + *upper);
  return ok();
}

status set_devices(items& to, const container& c, const id_range& ids) {
  const auto nics = nic_lines(c);
  if (!nics) return nics.error();
  const auto hooks = prepare_hooks(c);
  if (!hooks) return hooks.error();
  const auto disks = disk_lines(c, ids);
  if (!disks) return disks.error();
  for (const auto* lines : {&*nics, &*hooks, &*disks})
    for (const auto& [key, value] : *lines) to.set(key, value);
  return ok();
}

}  // namespace

status configure(lxc_container* lxc, const container& c, layout how) {
  const auto directory = container_directory(c.data_dir, c.id);
  if (::access(lxc_common_config, R_OK) != 0)
    return fail(errc::refused, "liblxc's files are missing: install the Debian package lxc");
  lxc->clear_config(lxc);
  items to(lxc);
  to.set("lxc.include", lxc_common_config);
  if (auto set = set_lxcfs(to, c); !set) return set;

  if (const auto* own = c.if_container(); own != nullptr && own->limits.has_cpu_topology)
    return fail(
        errc::bad_request,
        "Only virtual machines support a topology in limits.cpu: set a number on the container");
  const auto ids = take_ids(c);
  if (!ids) return ids.error();
  auto rooted = ::geteuid() == 0 ? set_rootfs_as_root(to, c, how, *ids) : set_rootfs_as_user(to, c);
  if (!rooted) return rooted;
  utsname u{};
  ::uname(&u);
  to.set("lxc.arch", architectures::is_personality(c.architecture) ? "linux32" : u.machine);
  to.set("lxc.uts.name", c.host_name);
  set_views(to, ::geteuid() == 0 && ids->count == 0);
  set_guest_api(to, c);
  if (auto set = set_nvidia(to, c); !set) return set;
  if (auto set = set_devices(to, c, *ids); !set) return set;
  to.set("lxc.log.file", directory + "/lxc.log");
  to.set("lxc.log.level", "WARN");
  to.set("lxc.console.buffer.size", "128KB");
  to.set("lxc.console.logfile", directory + "/console.log");
  to.set("lxc.console.size", "128KB");  // then the file begins anew
  to.set("lxc.console.rotate", "1");    // and the one before is kept
  to.set("lxc.tty.max", "0");           // the server has only some thousand terminals for all
  if (auto set = set_syscall_policy(to, c); !set) return set;
  set_limits(to, c);
  const auto of_application =
      is_application(c.config) ? application_lxc_config(c, *ids) : lxc_lines{};
  if (!of_application) return of_application.error();
  for (const auto& [key, value] : *of_application) to.set(key, value);
  for (const auto& [key, value] : lines_of(c.config)) to.set(key, value);
  if (auto set = to.result(); !set) return set;
  if (!lxc->save_config(lxc, nullptr))
    return fail(errc::refused, "the container's configuration cannot be written");
  // Not in the file: whoever opens the container later would parse it again.
  for (const auto& [key, value] : c.config)
    if (key.starts_with("environment.")) to.set("lxc.environment", key.substr(12) + "=" + value);
  if (const auto priority = c.limits.oom_priority)
    to.set("lxc.proc.oom_score_adj", std::to_string(*priority));
  // liblxc logs how a container's init has ended only at the level INFO. Only the monitor gets this
  // level; if it were in the file, each `incus exec` would log several kilobytes.
  to.set("lxc.log.level", "INFO");
  return to.result();
}

std::string first_lxc_error(const container& c) {
  if (auto why = hook_failure(container_directory(c.data_dir, c.id)); !why.empty()) return why;
  std::ifstream log(container_directory(c.data_dir, c.id) + "/lxc.log");
  std::string line;
  std::string first;
  while (std::getline(log, line) && first.empty())
    if (const auto at = line.find(" ERROR "); at != std::string::npos) first = line.substr(at + 7);
  const auto text = first.find(" - ");
  if (text != std::string::npos) return first.substr(text + 3);
  return first.empty() ? "no reason was logged" : first;
}

}  // namespace muster::instances
