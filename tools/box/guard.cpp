#include "tools/box/guard.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/guard_board.hpp"
#include "actors/host/limits/running.hpp"
#include "actors/host/net/daemon_program.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/threads/tasks.hpp"
#include "tools/box/watchdog.hpp"

#include <csignal>
#include <fcntl.h>
#include <fstream>
#include <sched.h>
#include <sys/mman.h>
#include <unistd.h>

namespace muster::fence {

namespace {

constexpr std::uint64_t expired_poll_ms = 50;
constexpr std::uint64_t valid_poll_ms = 500;
/// No instance can still be starting this long after the lease has expired.
constexpr std::uint64_t exit_after_ms = 300'000;

void sleep_ms(std::uint64_t ms) {
  timespec t{static_cast<time_t>(ms / 1000), static_cast<long>(ms % 1000 * 1'000'000)};
  while (::nanosleep(&t, &t) != 0 && errno == EINTR) {
  }
}

/// Keeps this process resident and scheduled when the host is short of memory or CPU time.
void stay_awake() {
#ifdef MCL_ONFAULT
  (void)::mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
#endif
  const sched_param least{1};
  (void)::sched_setscheduler(0, SCHED_RR, &least);
  std::ofstream("/proc/self/oom_score_adj") << "-1000";
}

volatile std::sig_atomic_t is_terminated = 0;

/// Finds and kills the guarded instances. Their run files are in pools, which may hang, so another
/// thread reads them. Their cgroups can always be read, but may be missing or very numerous.
class guarded_instances {
public:
  guarded_instances(std::string data_dir, const guard_board& board)
      : data_dir_(std::move(data_dir)), board_(board) {}

  /// Returns whether it is certain that no instance runs.
  bool have_ended() {
    if (!in_cgroups().empty()) return false;
    const auto inits = in_run_files(std::chrono::seconds(10));  // a doubt leaves the watchdog armed
    return inits && inits->empty();
  }

  /// Like `have_ended`, but does not wait for a slow pool.
  bool are_seen_to_have_ended() {
    const auto inits = in_run_files();
    return inits && inits->empty() && in_cgroups().empty();
  }

  /// Kills the instances. Returns whether it is certain that none was running.
  bool kill_all() {
    const auto inits = in_run_files();
    const bool had_inits = inits && kill(*inits);
    return !kill(in_cgroups()) && inits && !had_inits;
  }

  /// Pages in the code that fencing needs.
  void warm_up() {
    (void)in_cgroups();
    (void)in_run_files();
  }

private:
  using process_list = std::vector<instances::process_mark>;

  [[nodiscard]] process_list in_cgroups() const {
    process_list all;
    for (const auto id : board_.containers())
      for (const auto pid : instances::container_cgroups(data_dir_, id).processes())
        if (const auto mark = instances::mark_of(pid)) all.push_back(*mark);
    return all;
  }

  /// Returns the init processes, or nothing while their files have not been read.
  std::optional<process_list> in_run_files(
      std::chrono::milliseconds read_timeout = std::chrono::milliseconds(100)) {
    try {
      if (!reader_.valid()) {
        reader_ =
            storage::start_task("run files", [data_dir = data_dir_, ids = board_.containers()] {
              return instances::running_in(data_dir, &ids);
            });
        reader_.detach();
      }
      if (!reader_.wait_for(read_timeout)) return std::nullopt;
      const auto guarded = board_.containers();  // a late result may name others
      process_list inits;
      for (const auto& one : reader_.get())
        if (guarded.contains(instances::container_of_name(one.name)) &&
            instances::is_alive(one.init))
          inits.push_back(one.init);
      return inits;
    } catch (const std::system_error&) {
      return std::nullopt;  // the host is out of threads, and the next round tries again
    }
  }

  /// Returns whether there were any processes.
  [[nodiscard]] bool kill(const process_list& all) const {
    if (all.empty()) return false;
    board_.count_end();  // first, so that musterd knows why the instances have ended
    for (const auto& process : all) instances::begin_kill(process, SIGKILL);
    for (const auto id : board_.containers()) instances::thaw(data_dir_, id);
    return true;
  }

  std::string data_dir_;
  const guard_board& board_;
  storage::task<std::vector<instances::running_container>> reader_;
};

}  // namespace

int keep_guard(const std::string& data_dir) {
  // The child inherits the lock, so the caller finds a guard as soon as this process has exited.
  const auto board = guard_board::open(data_dir);
  if (!board || !board->become_guard()) return 0;
  if (::fork() != 0) return 0;  // the guard runs in the background
  ::setsid();
  const storage::descriptor nothing(::open("/dev/null", O_RDWR));
  for (const int fd : {0, 1, 2}) ::dup2(nothing.fd, fd);
  stay_awake();
  guarded_instances guarded(data_dir, *board);
  guarded.warm_up();
  (void)std::signal(SIGTERM, [](int) { is_terminated = 1; });
  watchdog_feeder watchdog(board->watchdog());
  for (;;) {
    const auto until = board->until_ms();
    const auto now = boot_clock_ms();
    // After SIGTERM, the guard stays for as long as other members rely on it to stop an instance.
    if (until == 0 || board->is_gone() || now > until + exit_after_ms ||
        (is_terminated != 0 && guarded.are_seen_to_have_ended())) {
      if (until == 0 || board->is_gone() || guarded.have_ended()) watchdog.disarm();
      board->resign();
      return 0;
    }
    // The watchdog also resets a server on which an instance survives SIGKILL.
    if (board->containers().empty())
      watchdog.disarm();
    else if (now < until || guarded.kill_all())
      watchdog.feed();
    if (now >= until) {
      // The end of the BGP sessions withdraws the routes to instances that may now start elsewhere.
      if (const auto bird = host_net::daemon_program(data_dir + paths::bird_pid).pid(); bird != 0)
        ::kill(bird, SIGKILL);
      // keepalived releases the shared addresses only if it exits in order.
      if (const auto vrrp = host_net::daemon_program(data_dir + paths::keepalived_pid).pid();
          vrrp != 0)
        ::kill(vrrp, SIGTERM);
    }
    sleep_ms(now < until ? std::min(until - now, valid_poll_ms) : expired_poll_ms);
  }
}

}  // namespace muster::fence
