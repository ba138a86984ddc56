#include "actors/fence/guard.hpp"
#include "actors/instances/box/container_helper.hpp"
#include "actors/instances/box/fork_server.hpp"
#include "actors/instances/box/process.hpp"
#include "actors/instances/container_files.hpp"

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

int run(int argc, char** argv) {
  const std::string verb = argc > 1 ? argv[1] : "";
  if (argc > 2 && verb == muster::fence::guard_word) return muster::fence::keep_guard(argv[2]);
  if (verb == "fit") return 0;
  if (verb != "start" && verb != "stop") return helper_main(argc - 1, argv + 1);
  const auto message = take_message();
  const auto wish = message ? decode_wish(*message) : message.error();
  if (!wish) return 1;
  const auto directory = container_directory(wish->what.data_dir, wish->what.id);
  const auto lock = container_lock::take(directory);
  const auto done = verb == "start" ? start(wish->what, directory) : stop(directory);
  if (!done) std::fputs(done.error().detail.c_str(), stderr);
  return done ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc > 1 && std::string(argv[1]) == fork_server_word)
    return serve_forks(message_fd, argc, argv, run);
  return run(argc, argv);
}
