#include "tools/box/child_process.hpp"

#include <boost/test/unit_test.hpp>

#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/wait.h>

using muster::instances::child_process;
using namespace std::chrono_literals;

namespace {

void sleep_until_killed() { ::sleep(120); }

bool is_reaped(pid_t child) { return ::waitpid(child, nullptr, WNOHANG) < 0 && errno == ECHILD; }

/// Interrupts the system calls of this process every millisecond.
struct interruptions {
  interruptions() {
    struct sigaction without_restart{};
    without_restart.sa_handler = [](int) {};
    ::sigaction(SIGALRM, &without_restart, nullptr);
    const itimerval often{{0, 1000}, {0, 1000}};
    ::setitimer(ITIMER_REAL, &often, nullptr);
  }
  ~interruptions() {
    const itimerval never{};
    ::setitimer(ITIMER_REAL, &never, nullptr);
  }
};

}  // namespace

BOOST_AUTO_TEST_CASE(wait_returns_the_result_of_the_function_as_exit_code) {
  BOOST_TEST(child_process::start([] {}).wait().value_or(-1) == 0);
  BOOST_TEST(child_process::start([] { return 137; }).wait().value_or(-1) == 137);
}

BOOST_AUTO_TEST_CASE(wait_returns_the_exit_code_of_an_executed_program) {
  auto child =
      child_process::start([] { return ::execl("/bin/sh", "sh", "-c", "exit 7", nullptr); });
  BOOST_TEST(child.wait().value_or(-1) == 7);
  BOOST_TEST(!child);
}

BOOST_AUTO_TEST_CASE(child_killed_by_a_signal_has_no_exit_code) {
  BOOST_TEST(!child_process::start([] { return ::raise(SIGKILL); }).wait().has_value());
}

BOOST_AUTO_TEST_CASE(empty_object_leaves_other_children_alone) {
  auto other = child_process::start([] { return 3; });
  child_process empty;
  BOOST_TEST(!empty.wait().has_value());
  BOOST_TEST(empty.ends_within(0ms));
  BOOST_TEST(other.wait().value_or(-1) == 3);
}

BOOST_AUTO_TEST_CASE(destructor_and_assignment_kill_and_reap_the_child) {
  pid_t second = 0;
  {
    auto child = child_process::start(sleep_until_killed);
    const pid_t first = child.pid();
    child = child_process::start(sleep_until_killed);
    second = child.pid();
    BOOST_TEST(is_reaped(first));
    BOOST_TEST(!child.ends_within(0ms));
  }
  BOOST_TEST(is_reaped(second));
}

BOOST_AUTO_TEST_CASE(unowned_child_is_neither_killed_nor_reaped) {
  const pid_t child = child_process::start_unowned([] { return ::usleep(50'000) + 5; });
  int state = 0;
  BOOST_REQUIRE(::waitpid(child, &state, 0) == child);
  BOOST_TEST(WEXITSTATUS(state) == 5);
}

BOOST_AUTO_TEST_CASE(ends_within_leaves_the_exit_code_for_wait) {
  auto child = child_process::start([] { return 4; });
  BOOST_TEST(child.ends_within(60s));
  BOOST_TEST(child.wait().value_or(-1) == 4);
}

BOOST_FIXTURE_TEST_CASE(signals_shorten_neither_a_timeout_nor_a_wait, interruptions) {
  const auto running = child_process::start(sleep_until_killed);
  const auto began = std::chrono::steady_clock::now();
  BOOST_TEST(!running.ends_within(50ms));
  BOOST_TEST((std::chrono::steady_clock::now() - began >= 50ms));
  BOOST_TEST(child_process::start([] { return ::usleep(50'000) + 6; }).wait().value_or(-1) == 6);
}

BOOST_AUTO_TEST_CASE(child_that_shares_descriptors_can_return_one) {
  const int slot = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  auto child = child_process::start_sharing_descriptors(
      [&] { return ::dup2(::open("/", O_PATH), slot) == slot ? 0 : 1; });
  BOOST_TEST(child.wait().value_or(-1) == 0);
  struct stat about{};
  BOOST_TEST((::fstat(slot, &about) == 0 && S_ISDIR(about.st_mode)));
  ::close(slot);
}
