#include "tools/box/guard.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/guard_board.hpp"
#include "actors/host/limits/running.hpp"
#include "actors/host/net/daemon_program.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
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

std::vector<instances::running_container> running_guarded(const std::string& data_dir,
                                                          const guard_board& board) {
  std::set<std::string> guarded;
  for (const auto id : board.containers()) guarded.insert(instances::container_name(id));
  auto running = instances::running_in(data_dir);
  std::erase_if(running, [&](const auto& r) { return !guarded.contains(r.name); });
  return running;
}

/// Kills the guarded instances. Returns whether none was running.
bool end_all(const std::string& data_dir, const guard_board& board) {
  const auto running = running_guarded(data_dir, board);
  if (running.empty()) return true;
  board.count_end();  // first, so that musterd knows why the instances have ended
  for (const auto& r : running) instances::begin_kill(r.init, SIGKILL);
  for (const auto id : board.containers()) instances::thaw(data_dir, id);
  return false;
}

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
  (void)instances::running_in(data_dir);  // pages in the code that fencing needs
  (void)std::signal(SIGTERM, [](int) { is_terminated = 1; });
  watchdog_feeder watchdog(board->watchdog());
  for (;;) {
    const auto until = board->until_ms();
    const auto now = boot_clock_ms();
    if (until == 0 || board->is_gone() || now > until + exit_after_ms || is_terminated != 0) {
      if (until == 0 || board->is_gone() || running_guarded(data_dir, *board).empty())
        watchdog.disarm();
      return 0;
    }
    // The watchdog also resets a server on which an instance survives SIGKILL.
    if (board->containers().empty())
      watchdog.disarm();
    else if (now < until || end_all(data_dir, *board))
      watchdog.feed();
    if (now >= until) {
      // The end of the BGP sessions withdraws the routes to instances that may now start elsewhere.
      if (const auto bird = host_net::daemon_program(data_dir + paths::bird_pid).pid(); bird != 0)
        ::kill(bird, SIGKILL);
    }
    sleep_ms(now < until ? std::min(until - now, valid_poll_ms) : expired_poll_ms);
  }
}

}  // namespace muster::fence
