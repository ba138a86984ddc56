#include "storage/data_layout.hpp"
#include "storage/instances/container_files.hpp"
#include "tools/box/commands.hpp"

#include <csignal>
#include <cstdio>
#include <fcntl.h>
#include <sched.h>
#include <string>
#include <sys/prctl.h>
#include <unistd.h>

/// A muster-box whose containers are two processes that wait, an init and its monitor: thousands
/// fit on one machine. All else about them is real.
namespace {

using namespace muster::instances;

/// Gives the init's pid. The monitor is named as liblxc names its own, and the init ends with it.
pid_t begin_waiting(const container& c) {
  const auto name =
      "[lxc monitor] " + containers_directory(c.data_dir) + " " + container_name(c.id);
  int told[2];
  if (::pipe2(told, O_CLOEXEC) != 0) return 0;
  if (const pid_t child = ::fork(); child != 0) {
    pid_t init = 0;
    ::close(told[1]);
    (void)!::read(told[0], &init, sizeof init);
    ::close(told[0]);
    return init;
  }
  ::setsid();
  (void)::unshare(CLONE_NEWNET);  // else it would show all interfaces of the machine
  const pid_t monitor = ::getpid();
  const pid_t init = ::fork();
  if (init != 0) {
    (void)!::write(told[1], &init, sizeof init);
    ::close_range(0, 2, 0);
    ::execl("/bin/sleep", name.c_str(), "infinity", nullptr);
  }
  ::close_range(0, ~0U, 0);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() == monitor) ::pause();
  ::_exit(0);
}

muster::status start(const container& c, const std::string& directory) {
  if (const auto run = load_run_mark(directory); run && life_of(*run) == life::running)
    return muster::fail(muster::errc::refused, "The instance is already running");
  return store_run_mark(directory, begin_waiting(c));
}

muster::status stop(const std::string& directory) {
  constexpr int end_ms = 10'000;
  if (const auto run = load_run_mark(directory)) {
    begin_kill(run->monitor, SIGKILL);
    wait_until_ended(run->init, end_ms);
  }
  forget_run_mark(directory);
  return muster::ok();
}

int run(const muster::box::request& what) {
  if (std::holds_alternative<muster::box::apply_devices>(what)) return 0;
  const auto* starting = std::get_if<muster::box::start>(&what);
  const auto* stopping = std::get_if<muster::box::stop>(&what);
  if (!starting && !stopping) return muster::box::execute(what);
  const auto& c = starting ? starting->target : stopping->target;
  const auto directory = container_directory(c.data_dir, c.id);
  const auto lock = container_lock::take(directory);
  const auto done = starting ? start(c, directory) : stop(directory);
  if (!done) std::fputs(done.error().detail.c_str(), stderr);
  return done ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) { return muster::box::main(argc, argv, run); }
