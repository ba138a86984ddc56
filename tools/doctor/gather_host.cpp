#include "actors/host/limits/user_ids.hpp"
#include "actors/host/process/process.hpp"
#include "storage/differences/file_systems.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/identity.hpp"
#include "storage/threads/tasks.hpp"
#include "tools/doctor/gather.hpp"

#include <archive.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timex.h>
#include <sys/utsname.h>
#include <sys/wait.h>

namespace muster::doctor {

namespace {

constexpr std::chrono::seconds host_probe_timeout{10};

bool path_exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

std::optional<std::string> first_line_of(const std::string& path) {
  std::ifstream file(path);
  std::string line;
  return std::getline(file, line) ? std::optional(line) : std::nullopt;
}

/// A child process that stays in a new user namespace for as long as this object exists.
class scratch_user_namespace {
public:
  scratch_user_namespace() {
    const pid_t parent = ::getpid();
    // unshare(2) would fail if a library started a thread in the child, as ThreadSanitizer does.
    child_ = static_cast<pid_t>(::syscall(SYS_clone, CLONE_NEWUSER | SIGCHLD, 0, 0, 0, 0));
    if (child_ == 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      if (::getppid() == parent) ::pause();
      ::_exit(0);
    }
    error_ = child_ < 0 ? errno : 0;
  }
  ~scratch_user_namespace() {
    if (child_ <= 0) return;
    ::kill(child_, SIGKILL);
    ::waitpid(child_, nullptr, 0);
  }
  scratch_user_namespace(const scratch_user_namespace&) = delete;
  scratch_user_namespace& operator=(const scratch_user_namespace&) = delete;

  /// Returns the errno with which creating the namespace failed, or 0 on success.
  [[nodiscard]] int error() const { return error_; }
  /// Maps one user and group id in the namespace, and returns a descriptor of it, or -1 on failure.
  [[nodiscard]] int open_mapped() const {
    const auto process = "/proc/" + std::to_string(child_);
    for (const char* map : {"/uid_map", "/gid_map"})
      if (!(std::ofstream(process + map) << "0 65534 1\n" << std::flush)) return -1;
    return ::open((process + "/ns/user").c_str(), O_RDONLY | O_CLOEXEC);
  }

private:
  pid_t child_ = -1;
  int error_ = 0;
};

/// Tests whether the file system at `path` supports idmapped mounts. Uses a detached clone of the
/// mount, which no process ever sees.
attempt try_idmapped_mount(const std::string& path) {
  const auto not_tried = [](const std::string& step, int error) {
    return attempt{attempt::outcome::not_tried, step + ": " + std::strerror(error)};
  };
  if (::geteuid() != 0) return {attempt::outcome::not_tried, "it needs root"};
  const scratch_user_namespace scratch;
  if (scratch.error() != 0) return not_tried("cannot create a user namespace", scratch.error());
  const storage::descriptor ids(scratch.open_mapped());
  if (ids.fd < 0) return not_tried("cannot map ids", errno);
  const storage::descriptor clone(static_cast<int>(
      ::syscall(SYS_open_tree, AT_FDCWD, path.c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC)));
  if (clone.fd < 0) return not_tried("cannot clone the mount", errno);
  mount_attr attributes{};
  attributes.attr_set = MOUNT_ATTR_IDMAP;
  attributes.userns_fd = static_cast<unsigned>(ids.fd);
  if (::syscall(SYS_mount_setattr, clone.fd, "", AT_EMPTY_PATH, &attributes, sizeof attributes) ==
      0)
    return {attempt::outcome::worked};
  if (errno != EINVAL && errno != ENOSYS) return not_tried("mount_setattr", errno);
  return {attempt::outcome::failed, std::strerror(errno)};
}

/// Reads the module names of modules.dep or modules.builtin.
std::optional<std::set<std::string>> modules_in(const std::string& path) {
  std::ifstream file(path);
  if (!file) return std::nullopt;
  std::set<std::string> all;
  for (std::string line; std::getline(file, line);) {
    auto name = line.substr(0, line.find(".ko"));
    name.erase(0, name.rfind('/') + 1);
    std::ranges::replace(name, '-', '_');
    all.insert(name);
  }
  return all;
}

/// Reads a file that may be compressed with gzip. Returns an empty string if the file cannot be
/// read to its end.
std::string read_uncompressed(const std::string& path) {
  char part[4096];
  const std::unique_ptr<archive, int (*)(archive*)> file(::archive_read_new(), ::archive_read_free);
  ::archive_read_support_filter_gzip(file.get());
  ::archive_read_support_format_raw(file.get());
  archive_entry* entry = nullptr;
  if (::archive_read_open_filename(file.get(), path.c_str(), sizeof part) != ARCHIVE_OK ||
      ::archive_read_next_header(file.get(), &entry) != ARCHIVE_OK)
    return {};
  for (std::string text;;) {
    const auto size = ::archive_read_data(file.get(), part, sizeof part);
    if (size <= 0) return size == 0 ? text : std::string{};
    text.append(part, static_cast<std::size_t>(size));
  }
}

/// Returns why a kernel module would not load, for example because an "install" rule replaces it.
/// Asks modprobe, and loads nothing.
std::optional<std::string> module_load_error(const std::string& name) {
  const auto steps =
      host::run_program({"modprobe", "--dry-run", "--show-depends", name}, host_probe_timeout);
  if (!steps) return steps.error().detail;
  const auto last = steps->substr(steps->rfind('\n') + 1);
  if (last.starts_with("install ")) return "modprobe.d replaces it by: " + last;
  return std::nullopt;
}

kernel_facts gather_kernel() {
  utsname system{};
  ::uname(&system);
  kernel_facts kernel{system.release, system.machine};
  const auto modules = "/lib/modules/" + kernel.release;
  kernel.built_in = modules_in(modules + "/modules.builtin").value_or(std::set<std::string>{});
  kernel.on_disk = modules_in(modules + "/modules.dep");
  auto config = read_uncompressed("/proc/config.gz");
  if (config.empty()) config = read_uncompressed("/boot/config-" + kernel.release);
  for (const auto& feature : kernel_features()) {
    const std::string name = feature.module;
    if (config.find(std::string("\nCONFIG_") + feature.config + "=y\n") != std::string::npos)
      kernel.built_in.insert(name);
    if (path_exists("/sys/module/" + name))
      kernel.loaded.insert(name);
    else if (kernel.on_disk && kernel.on_disk->contains(name))
      if (auto why = module_load_error(name)) kernel.load_errors[name] = *std::move(why);
  }
  // Inside a container the host's module files are invisible, so a missing module list proves
  // nothing unless the kernel is built without module support.
  kernel.is_monolithic =
      !config.empty() && config.find("\nCONFIG_MODULES=y\n") == std::string::npos;
  for (const std::string name :
       {"user.max_user_namespaces", "kernel.unprivileged_userns_clone",
        "kernel.apparmor_restrict_unprivileged_userns", "kernel.modules_disabled"}) {
    auto path = name;
    std::ranges::replace(path, '.', '/');
    if (auto value = first_line_of("/proc/sys/" + path)) kernel.sysctls[name] = *std::move(value);
  }
  const int error = scratch_user_namespace().error();
  kernel.user_namespace = error == 0 ? attempt{attempt::outcome::worked}
                                     : attempt{attempt::outcome::failed, std::strerror(error)};
  if (struct stat device{}; ::stat("/dev/kvm", &device) == 0) kernel.kvm_mode = device.st_mode;
  return kernel;
}

id_facts gather_ids() {
  const auto text_of = [](const std::string& path) {
    return path_exists(path) ? storage::read_file(path) : result<std::string>(std::string{});
  };
  const auto granted = instances::granted_range("root");
  return {text_of("/etc/subuid"), text_of("/etc/subgid"), granted ? granted->count : 0};
}

cgroup_facts gather_cgroups() {
  const std::string root = "/sys/fs/cgroup/";
  cgroup_facts groups;
  if (path_exists(root + "cgroup.controllers")) {
    std::ifstream names(root + "cgroup.controllers");
    for (std::string name; names >> name;) groups.controllers.insert(name);
    groups.version = 2;
    return groups;
  }
  for (const char* name : {"blkio", "cpu", "cpuset", "devices", "freezer", "memory", "pids"})
    if (path_exists(root + name + "/tasks")) groups.controllers.insert(name);
  groups.version = groups.controllers.empty() ? 0 : 1;
  return groups;
}

apparmor_facts gather_apparmor() {
  apparmor_facts seen;
  seen.is_enabled = first_line_of("/sys/module/apparmor/parameters/enabled") == "Y";
  seen.has_profile_file = path_exists("/etc/apparmor.d/muster-container");
  if (const auto loaded = storage::read_file("/sys/kernel/security/apparmor/profiles")) {
    seen.is_profile_loaded = loaded->find("muster-container (") != std::string::npos;
    seen.is_userns_profile_loaded = loaded->find("muster-userns (") != std::string::npos;
  }
  return seen;
}

program_facts gather_program(const program& what) {
  const std::string name = what.name;
  program_facts seen{what};
  seen.is_installed = name.starts_with('/')
                          ? ::access(what.name, what.version_argument ? X_OK : F_OK) == 0
                          : host::has_program(name);
  if (seen.is_installed && what.version_argument)
    seen.version_output = host::run_program(
        {name.substr(name.rfind('/') + 1), what.version_argument}, host_probe_timeout);
  if (std::string_view(what.package) == "lxc")
    seen.version_output = host::run_program({"lxc-start", "--version"}, host_probe_timeout, "lxc");
  return seen;
}

}  // namespace

facts gather_host() {
  facts seen;
  seen.is_root = ::geteuid() == 0;
  seen.kernel = gather_kernel();
  seen.ids = gather_ids();
  seen.cgroups = gather_cgroups();
  seen.apparmor = gather_apparmor();
  std::vector<storage::task<program_facts>> programs;
  for (const auto& what : programs_for(seen.kernel.architecture))
    programs.push_back(
        storage::start_task("check of a program", [what] { return gather_program(what); }));
  for (auto& one : programs) seen.programs.push_back(one.get());
  timex read_only{};
  if (const int state = ::adjtimex(&read_only); state != -1)
    seen.is_clock_synchronised = state != TIME_ERROR;
  return seen;
}

pool_facts inspect_pool(const pool_facts& pool) {
  const auto failed = [pool](const std::string& why) {
    auto unknown = pool;
    unknown.error = "cannot inspect " + pool.path + ": " + why;
    unknown.idmapped_mount.reason = unknown.error;
    return unknown;
  };
  const auto probe = [pool, failed] {
    auto seen = pool;
    struct statfs disk{};
    while (::statfs(seen.path.c_str(), &disk) != 0) {
      // A data directory that does not exist yet will be on its parent's file system.
      if (errno != ENOENT || !pool.name.empty() || seen.path == "/" || seen.path == ".")
        return failed(std::strerror(errno));
      seen.path = std::filesystem::path(seen.path).parent_path();
      if (seen.path.empty()) seen.path = ".";
    }
    seen.has_volume_driver = storage::volume_pool_at(seen.path).has_value();
    seen.shares_blocks = storage::shares_blocks(disk);
    seen.timestamps_show_all_writes = storage::timestamps_show_all_writes(disk);
    seen.slow_interval_s = storage::interval_without_shared_blocks.count();
    seen.idmapped_mount = try_idmapped_mount(seen.path);
    return seen;
  };
  auto seen = with_deadline(host_probe_timeout, probe, failed("the file system does not answer"));
  for (const auto* driver : storage::registered_volume_drivers)
    if (driver->facts().name == pool.driver) {
      if (seen.error.empty() && !seen.has_volume_driver)
        seen = failed("the pool is not set up on this member; see muster status");
      seen.missing_programs = driver->facts().programs;
    }
  std::erase_if(seen.missing_programs,
                [](const auto& one) { return host::has_program(one.first); });
  return seen;
}

}  // namespace muster::doctor
