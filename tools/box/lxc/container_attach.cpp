#include "tools/box/lxc/container_attach.hpp"

#include "actors/host/limits/oom_priority.hpp"
#include "actors/host/limits/syscall_policy.hpp"
#include "actors/host/process/guarded_input.hpp"
#include "actors/host/process/process.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/instances/container_files.hpp"
#include "tools/box/child_process.hpp"
#include "tools/box/files/mounts.hpp"
#include "tools/box/lxc/lxc_config.hpp"

#include <lxc/attach_options.h>
#include <lxc/lxccontainer.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

namespace muster::instances {

namespace {

/// Prints the reason and returns 126, the shell's exit code for a command that cannot be run.
int report_not_runnable(const std::string& why) {
  (void)std::fprintf(stderr, "%s\n", why.c_str());
  return 126;
}

pid_t attached = -1;
volatile sig_atomic_t received_early = 0;

/// Forwards a signal to the command. Signals arrive as the value of SIGRTMIN, because SIGKILL and
/// SIGSTOP would act on the helper itself.
void forward_signal(int number, siginfo_t* how, void*) {
  const int wanted = number == SIGRTMIN ? how->si_value.sival_int : number;
  if (attached > 0)
    ::kill(attached, wanted);
  else
    received_early = wanted;
}

std::vector<int> forwarded_signals() {
  return {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGWINCH, SIGRTMIN};
}

void install_signal_forwarding() {
  struct sigaction by{};
  by.sa_sigaction = forward_signal;
  by.sa_flags = SA_SIGINFO;
  for (const int s : forwarded_signals()) ::sigaction(s, &by, nullptr);
}

struct command_line {
  std::vector<char*> argv;
  bool with_terminal = false;
  bool is_probe = false;
};

/// Executes the user's command. liblxc calls this function inside the container.
int run_command(void* argument) {
  auto& line = *static_cast<command_line*>(argument);
  if (line.is_probe) ::setsid();
  if (line.with_terminal) {
    ::setsid();
    ::ioctl(0, TIOCSCTTY, 0);
  }
  ::execvp(line.argv[0], line.argv.data());
  (void)std::fprintf(stderr, "%s: %s\n", line.argv[0], std::strerror(errno));
  return errno == ENOENT ? 127 : 126;
}

/// Sets the window size of /dev/console. Runs inside the container, which may have replaced
/// /dev/console with any file.
status resize_console(const winsize& size) {
  constexpr unsigned within_s = 5;
  ::alarm(within_s);
  const storage::descriptor console(
      ::open("/dev/console", O_RDONLY | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC));
  if (console.fd >= 0 && ::ioctl(console.fd, TIOCSWINSZ, &size) == 0) return ok();
  return fail(errc::refused, std::string("failed to resize the console: ") + std::strerror(errno));
}

/// Forwards terminal size changes to the container's console, from a child that exits with this
/// process. liblxc resizes only its own intermediate terminal.
void forward_terminal_size(lxc_container& lxc) {
  const pid_t parent = ::getpid();
  child_process::start_unowned([&] {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigset_t resized;
    ::sigemptyset(&resized);
    ::sigaddset(&resized, SIGWINCH);
    ::sigprocmask(SIG_BLOCK, &resized, nullptr);
    winsize size{};
    while (::getppid() == parent && ::ioctl(0, TIOCGWINSZ, &size) == 0) {
      if (const pid_t init = lxc.init_pid(&lxc); init > 0)
        ignore_error(
            run_inside(init, ids_inside(init).count == 0, [&] { return resize_console(size); }),
            "the console is usable at its old size");
      ::sigwaitinfo(&resized, nullptr);
    }
  });
}

struct gated_command {
  command_line* line;
  int gate[2]{-1, -1};  ///< a pipe that carries one byte if the command may run
};

int run_when_allowed(void* argument) {
  const auto& command = *static_cast<gated_command*>(argument);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // killing the helper must kill the command
  ::close(command.gate[1]);
  // The inherited handler would swallow a signal that is meant for the command.
  for (const int s : forwarded_signals()) {
    (void)::signal(s, SIG_DFL);
    if (received_early == s) ::kill(::getpid(), s);
  }
  char byte = 0;
  const bool may_run = TEMP_FAILURE_RETRY(::read(command.gate[0], &byte, 1)) == 1;
  return may_run ? run_command(command.line) : 1;
}

/// Starts the command in the container, and sets `attached`. If the container intercepts system
/// calls, liblxc occasionally fails after it has created the process. That process runs the command
/// only after a success, so a retry cannot run the command twice.
bool attach_command(lxc_container& lxc, command_line& line, const lxc_attach_options_t& how) {
  constexpr int attempts_max = 8;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    gated_command command{&line};
    if (::pipe2(command.gate, O_CLOEXEC) != 0) return false;
    auto options = how;
    // If the container is stopping, liblxc can return 0 without having created a process.
    const bool has_started =
        lxc.attach(&lxc, run_when_allowed, &command, &options, &attached) == 0 && attached > 0 &&
        ::write(command.gate[1], "1", 1) == 1;
    for (const int fd : command.gate) ::close(fd);
    if (has_started) return true;
    if (!lxc.is_running(&lxc)) break;
  }
  return false;
}

/// Returns when the input is complete or the command has ended. Does not return if the input
/// breaks.
void watch_input(host::input_guard& input) {
  if (input.fd() < 0) return;
  const storage::descriptor exited(static_cast<int>(::syscall(SYS_pidfd_open, attached, 0)));
  pollfd both[]{{exited.fd, POLLIN, 0}, {input.fd(), POLLIN, 0}};
  if (exited.fd < 0 || TEMP_FAILURE_RETRY(::poll(both, std::size(both), -1)) < 0) {
    std::perror("muster: killed the command, because its input cannot be watched");
    input.kill_command();
  }
  if (both[1].revents != 0 && !input.end_if_complete()) input.kill_command();
}

}  // namespace

int run_in_container(const box::exec& request) {
  ::setpgid(0, 0);  // a broken input kills the command together with its children
  auto input = host::input_guard::take();
  if (!input) return report_not_runnable(input.error().detail);
  auto lxc = open_container(request.target);
  if (!lxc || !lxc->is_running(lxc.get())) return report_not_runnable("Instance is not running");
  const auto who =
      load_container_identity(container_directory(request.target.data_dir, request.target.id));
  if (!who) return report_not_runnable(who.error().detail);
  const auto compat_mark =
      container_directory(request.target.data_dir, request.target.id) + compat_filter_name;
  if (::access(compat_mark.c_str(), F_OK) == 0)
    if (auto filtered = filter_compat_calls(); !filtered)
      return report_not_runnable(filtered.error().detail);
  if (auto inherited = inherit_oom_priority(lxc->init_pid(lxc.get())); !inherited)
    return report_not_runnable(inherited.error().detail);
  if (auto ours = check_container_identity(*who, request.target); !ours)
    return report_not_runnable(ours.error().detail);
  command_line line;
  auto words = request.command;
  for (auto& word : words) line.argv.push_back(word.data());
  line.argv.push_back(nullptr);
  line.with_terminal = request.with_terminal;
  line.is_probe = request.is_probe;
  std::vector<std::string> environment;
  for (const auto& [key, value] : request.environment) environment.push_back(key + "=" + value);
  std::vector<char*> variables;
  variables.reserve(environment.size() + 1);
  for (auto& v : environment) variables.push_back(v.data());
  variables.push_back(nullptr);
  lxc_attach_options_t how = LXC_ATTACH_OPTIONS_DEFAULT;
  how.env_policy = LXC_ATTACH_CLEAR_ENV;
  how.extra_env_vars = variables.data();
  how.stdin_fd = 0;
  how.stdout_fd = 1;
  how.stderr_fd = 2;
  how.uid = request.uid;
  how.gid = request.gid;
  auto cwd = request.cwd;
  how.initial_cwd = cwd.data();
  install_signal_forwarding();
  if (!attach_command(*lxc, line, how))
    return report_not_runnable("the command could not be started in the container");
  if (received_early != 0) ::kill(attached, received_early);
  watch_input(*input);
  // Kill a health check's process group before reaping the check, while the group's id cannot be
  // reused yet.
  if (line.is_probe) {
    siginfo_t ended{};
    while (::waitid(P_PID, static_cast<id_t>(attached), &ended, WEXITED | WNOWAIT) < 0 &&
           errno == EINTR) {
    }
    ::kill(-attached, SIGKILL);
  }
  return host::wait_for_end(attached);
}

int attach_console(const container& c) {
  constexpr int of_init = 0;
  constexpr int no_escape = -1;  // clients have their own escape sequence
  ::setsid();
  ::ioctl(0, TIOCSCTTY, 0);  // the process needs a controlling terminal to receive SIGWINCH
  auto lxc = open_container(c);
  if (!lxc || !lxc->is_running(lxc.get())) return report_not_runnable("Instance is not running");
  forward_terminal_size(*lxc);
  if (lxc->console(lxc.get(), of_init, 0, 1, 2, no_escape) == 0) return 0;
  if (std::strcmp(lxc->state(lxc.get()), "RUNNING") != 0)
    return report_not_runnable("Instance is not running");
  return report_not_runnable("cannot attach to the console: another client is using it");
}

}  // namespace muster::instances
