#include "actors/instances/drivers/container_watch.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/lxcfs.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/instances/exit_causes.hpp"
#include "storage/instances/vm_files.hpp"

#include <csignal>
#include <filesystem>
#include <fstream>
#include <poll.h>
#include <sstream>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <unistd.h>

namespace muster::instances {

namespace {

/// Returns whether the process has called execve since it was forked.
bool has_called_exec(pid_t pid) {
  constexpr unsigned forked_without_exec = 0x40;  // the kernel's PF_FORKNOEXEC
  constexpr int fields_before_flags = 6;          // counted from the end of the process name
  std::ifstream file("/proc/" + std::to_string(pid) + "/stat");
  std::string text;
  std::getline(file, text, '\0');
  std::istringstream fields(text.substr(text.rfind(')') + 1));
  for (int n = 0; n < fields_before_flags; ++n) fields >> text;
  unsigned flags = 0;
  return fields >> flags && (flags & forked_without_exec) == 0;
}

/// Returns the monitor's child that is the first process of a PID namespace. Hooks are children of
/// the monitor too, and run in the host's namespaces. The child counts only after it has executed
/// the container's init: until then, it may still have the host's network namespace and root
/// directory.
std::optional<process_mark> container_init_of(pid_t monitor) {
  const auto id = std::to_string(monitor);
  std::ifstream children("/proc/" + id + "/task/" + id + "/children");
  for (pid_t child = 0; children >> child;) {
    std::ifstream status("/proc/" + std::to_string(child) + "/status");
    for (std::string line; std::getline(status, line);)
      if (line.starts_with("NSpid:") && line.ends_with("\t1") && has_called_exec(child))
        return mark_of(child);
  }
  return std::nullopt;
}

/// Two changes of a folder within a tick of the kernel's clock leave the same time on it.
constexpr std::int64_t tick_max_ns = 20'000'000;

std::int64_t ns_of(const timespec& t) { return t.tv_sec * 1'000'000'000 + t.tv_nsec; }

/// Right also when the clock was set since; in steps that two readings of clocks do not blur.
std::uint64_t booted_ms() {
  constexpr std::int64_t step_ms = 10;
  timespec now{};
  timespec up{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  ::clock_gettime(CLOCK_BOOTTIME, &up);
  return static_cast<std::uint64_t>((ns_of(now) - ns_of(up)) / 1'000'000 / step_ms * step_ms);
}

/// After a restart from inside, liblxc begins the container anew; the log is that of one run.
bool has_failed_again(const std::string& directory) {
  const auto log = lxc_log_tail(directory);
  return log && (log->find("Failed to spawn container \"") != std::string::npos ||
                 log->find("Failed to initialize container \"") != std::string::npos);
}

}  // namespace

/// Told apart from later processes with the same numbers by handles, without /proc.
struct container_watch::running {
  run_mark run;
  storage::descriptor init;
  storage::descriptor monitor;
  bool has_handles;  ///< else there are too many, or one has ended
  container_cgroups groups;
  bool is_frozen;

  running(run_mark of, const std::string& data_dir, object_id id)
      : run(std::move(of)),
        init(static_cast<int>(::syscall(SYS_pidfd_open, run.init.pid, 0))),
        monitor(static_cast<int>(::syscall(SYS_pidfd_open, run.monitor.pid, 0))),
        has_handles(init.fd >= 0 && monitor.fd >= 0 && life_of(run) == life::running),
        groups(data_dir, id),
        is_frozen(groups.is_frozen() || vms::is_halted(container_directory(data_dir, id))) {}
  [[nodiscard]] bool go_on() const {
    if (!has_handles) return life_of(run) == life::running;
    pollfd both[]{{init.fd, POLLIN, 0}, {monitor.fd, POLLIN, 0}};
    return ::poll(both, 2, 0) == 0;
  }
};

struct container_watch::known {
  std::optional<container_identity> who;
  struct stat folder{};
  std::shared_ptr<const running> runs;
  bool is_restarting = false;  ///< from inside: between two inits
  bool is_unreadable = false;  ///< its directory cannot be read, although it may exist
  bool has_remains = false;
  bool has_failed_again = false;
  bool can_stay = false;  ///< until its folder or its processes change

  [[nodiscard]] bool is_as_it_was(const std::string& directory) const {
    struct stat now{};
    return ::stat(directory.c_str(), &now) == 0 && now.st_ino == folder.st_ino &&
           now.st_dev == folder.st_dev && ns_of(now.st_mtim) == ns_of(folder.st_mtim) &&
           (!runs || runs->go_on());
  }
};

std::shared_ptr<container_watch::known> container_watch::read(object_id id,
                                                              const std::string& directory) const {
  auto k = std::make_shared<known>();
  timespec now{};
  ::clock_gettime(CLOCK_REALTIME, &now);
  // A call that was waiting when a stalled pool came back may fail, and must not count as an exit.
  if (::stat(directory.c_str(), &k->folder) != 0 &&
      (errno == ENOENT || ::stat(directory.c_str(), &k->folder) != 0)) {
    k->is_unreadable = errno != ENOENT;
    return k;
  }
  auto who = load_container_identity(directory);
  auto run = read_run_mark(directory);
  // A file system that has shut down after errors still answers stat, but opens no file.
  k->is_unreadable =
      (!who && who.error().code == errc::refused) || (!run && run.error().code == errc::refused);
  if (k->is_unreadable) return k;
  if (who) k->who = *std::move(who);
  k->can_stay = ns_of(now) - ns_of(k->folder.st_mtim) > tick_max_ns;
  if (!run) return k;
  if (!is_alive(run->monitor)) {
    const bool begins = is_alive(run->starter);
    k->has_remains = !begins;
    k->has_failed_again = !begins && has_failed_again(directory);
    k->can_stay = k->can_stay && !begins;
    return k;
  }
  if (!is_alive(run->init)) {  // it has restarted itself, or is about to, or ends
    const auto next = container_init_of(run->monitor.pid);
    k->is_restarting = !next;
    k->can_stay = false;
    if (!next) return k;
    run->init = *next;
    if (const auto lock = container_lock::take(directory, container_lock::when_held::refuse))
      (void)store_run_mark(directory, next->pid).ok();
  }
  const auto runs = std::make_shared<running>(*run, data_dir_, id);
  if (runs->is_frozen && !container_lock::take(directory, container_lock::when_held::refuse)) {
    runs->is_frozen = false;  // somebody copies its files, and has it go on at once
    k->can_stay = false;
  }
  k->runs = runs;
  return k;
}

std::shared_ptr<const container_watch::known> container_watch::look(object_id id) {
  const auto directory = container_directory(data_dir_, id);
  const auto changes = changes_.load();
  auto last = known_.get(id);
  if (last && last->can_stay && last->is_as_it_was(directory)) return last;
  auto k = read(id, directory);
  // A pool that answers with errors has not ended the processes that ran from it.
  if (k->is_unreadable && last && last->runs && last->runs->go_on()) return last;
  known_.update(id, [&](auto& kept) {
    k->can_stay = k->can_stay && changes == changes_;
    kept = k;
  });
  return k;
}

void container_watch::forget(object_id id) {
  ++changes_;  // who reads it now does not keep that
  // The processes stay known, in case the pool cannot be read at the next look.
  known_.update(id, [](auto& kept) {
    if (!kept) return;
    const auto outdated = std::make_shared<known>(*kept);
    outdated->can_stay = false;
    kept = outdated;
  });
}

std::map<object_id, std::string> container_watch::list_with_pools() {
  std::map<object_id, std::string> all;
  std::error_code failed;
  std::filesystem::directory_iterator entries(containers_directory(data_dir_), failed);
  for (; !failed && entries != std::filesystem::directory_iterator(); entries.increment(failed))
    if (const auto id = container_of_name(entries->path().filename().string())) {
      std::error_code vanished;
      all[id] = entries->is_symlink(vanished) ? pool_of(data_dir_, id) : "default";
    }
  known_.erase_if([&](object_id id, const auto&) { return !all.contains(id); });
  return all;
}

std::map<object_id, found> container_watch::observe(const std::set<object_id>& ids) {
  std::map<object_id, found> all;
  const std::shared_ptr<void> ended(nullptr, [&](void*) { reading_.erase(&all); });
  for (const auto id : ids) {
    reading_.put(&all, {id, std::chrono::steady_clock::now()});
    const auto k = look(id);
    if (!k->who) continue;
    all[id] = {k->who->cluster,
               k->who->instance,
               k->who->generation,
               k->runs || k->is_restarting,
               k->runs && k->runs->is_frozen,
               k->runs ? k->runs->run.init.pid : 0,
               k->has_remains,
               k->has_failed_again};
  }
  return all;
}

pid_t container_watch::pid_of(object_id id) {
  const auto k = look(id);
  return k->runs ? k->runs->run.init.pid : 0;
}

pid_t container_watch::last_pid_of(object_id id) const {
  const auto k = known_.get(id);
  return k && k->runs && k->runs->go_on() ? k->runs->run.init.pid : 0;
}

bool container_watch::has_processes(object_id id) const {
  return container_cgroups(data_dir_, id).number({"pids.current"}) != 0;
}

bool container_watch::has_unknown_processes(object_id id) const {
  const auto k = known_.get(id);
  return k && k->is_unreadable && has_processes(id);
}

std::optional<std::string> container_watch::stalled_pool_of(object_id id) const {
  constexpr std::chrono::seconds stalled_after{10};
  if (has_unknown_processes(id)) return pool_of(data_dir_, id);
  for (const auto& [observation, read] : reading_.copy())
    if (std::chrono::steady_clock::now() - read.second > stalled_after)
      if (auto pool = pool_of(data_dir_, id); pool == pool_of(data_dir_, read.first)) return pool;
  return std::nullopt;
}

std::optional<usage> container_watch::use_of(object_id id) {
  const auto k = look(id);
  if (!k->runs) return std::nullopt;
  static const auto ticks_a_second = static_cast<std::uint64_t>(::sysconf(_SC_CLK_TCK));
  const auto& groups = k->runs->groups;
  usage u;
  u.pid = k->runs->run.init.pid;
  u.started_ms =
      booted_ms() + units::number(k->runs->run.init.since).value_or(0) * 1000 / ticks_a_second;
  u.memory_bytes = groups.number({"memory.current", "memory.usage_in_bytes"});
  u.memory_peak_bytes = groups.number({"memory.peak", "memory.max_usage_in_bytes"});
  if (struct sysinfo host{}; ::sysinfo(&host) == 0 && host.freeswap != host.totalswap) {
    const auto with_swap = groups.number({"memory.memsw.usage_in_bytes"});  // cgroup v1
    u.swap_bytes = with_swap > u.memory_bytes ? with_swap - u.memory_bytes
                                              : groups.number({"memory.swap.current"});
  }
  u.cpu_ns = groups.number({"cpuacct.usage"});
  if (u.cpu_ns == 0) u.cpu_ns = cpu_ns_in(groups.text("cpu.stat"));
  u.processes = groups.number({"pids.current"});
  return u;
}

/// The file `run` may not list the new init of a rebooted container yet, while a command runs.
std::optional<process_mark> container_watch::init_of(object_id id) {
  if (const auto pid = pid_of(id); pid != 0) return mark_of(pid);
  const auto run = load_run_mark(container_directory(data_dir_, id));
  return run && run->init.pid != 0 && is_alive(run->init) ? std::optional(run->init) : std::nullopt;
}

void container_watch::kill(object_id id) {
  const auto init = init_of(id);
  if (!init) return;
  begin_kill(*init, SIGKILL);
  thaw(data_dir_, id);
}

status container_watch::kill_and_wait(object_id id) {
  constexpr int end_time_max_ms = 10'000;
  constexpr int tries_max = 3;  // the container may have rebooted meanwhile
  for (int n = 0; n < tries_max; ++n) {
    const auto init = init_of(id);
    if (!init && has_unknown_processes(id))
      return fail(errc::refused,
                  "Failed to find the instance's processes, because its storage pool \"" +
                      pool_of(data_dir_, id) +
                      "\" cannot be read: check its disks and the kernel log");
    if (!init) return ok();
    kill(id);
    if (!wait_until_ended(*init, end_time_max_ms)) break;
  }
  return init_of(id) ? status(fail(errc::refused,
                                   "the instance's init process was killed but did not exit"))
                     : ok();
}

void container_watch::rebalance_cpus(const std::map<object_id, string_map>& configs) {
  spread_over_cpus(data_dir_, configs);
}

std::string container_watch::lxcfs_generation() const { return lxcfs_run(); }

}  // namespace muster::instances
