#include "actors/host/process/pipe_readers.hpp"
#include "actors/host/qemu/agent_messages.hpp"
#include "actors/workflows/sessions/late_output.hpp"
#include "storage/disk/write_all.hpp"
#include "tools/agent/services.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <utility>

namespace muster::agent {

namespace {

using instances::vms::decode_strings;
using instances::vms::message_type;
using instances::vms::send_message;

unsigned number_in(const std::string& text) {
  return static_cast<unsigned>(std::strtoul(text.c_str(), nullptr, 10));
}

[[noreturn]] void exit_with_error(const std::string& what, int code) {
  (void)storage::write_all(STDERR_FILENO, what + ": " + std::strerror(errno) + "\n");
  ::_exit(code);
}

/// Returns the PATH that the guest's init has given to the agent, followed by the usual directories
/// that it omits.
std::string guest_path() {
  const char* own = std::getenv("PATH");
  std::string path = own ? own : "";
  std::string usual = instances::vms::default_path;
  for (const std::string extra : {"/snap/bin", "/run/current-system/sw/bin"})
    if (::access(extra.c_str(), X_OK) == 0) usual += ":" + extra;
  for (std::size_t at = 0; at < usual.size();) {
    const auto directory = usual.substr(at, usual.find(':', at) - at);
    if ((":" + path + ":").find(":" + directory + ":") == path.npos)
      path += (path.empty() ? "" : ":") + directory;
    at += directory.size() + 1;
  }
  return path;
}

/// Sets up the user, directory and environment in the child process, and executes the command.
/// @param words the strings of a `message_type::command` message
/// @param own the descriptors for standard input, output and error
[[noreturn]] void exec_command(std::vector<std::string> words, const int (&own)[3]) {
  constexpr std::size_t first_variable = 5;
  constexpr int not_run = 126;
  constexpr int not_found = 127;
  const auto user = number_in(words[0]);
  const auto group = number_in(words[1]);
  ::setsid();
  for (int fd = 0; fd < 3; ++fd) {
    ::dup2(own[fd], fd);
    // Lets the user reopen the descriptor, as through /dev/stdout.
    (void)!::fchown(fd, user, group);
  }
  if (!words[3].empty()) ::ioctl(STDIN_FILENO, TIOCSCTTY, 0);
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  for (int number = 1; number < NSIG; ++number) (void)::signal(number, SIG_DFL);
  if (::setgroups(0, nullptr) != 0 || ::setgid(group) != 0 || ::setuid(user) != 0)
    exit_with_error("user " + words[0], not_run);
  if (::chdir(words[2].c_str()) != 0 && (words[2] != "/root" || ::chdir("/") != 0))
    exit_with_error(words[2], not_run);
  const auto path = guest_path();
  ::clearenv();
  std::vector<char*> command;
  for (std::size_t i = first_variable; i < words.size(); ++i)
    if (i < first_variable + number_in(words[4]))
      ::putenv(words[i].data());
    else
      command.push_back(words[i].data());
  if (command.empty()) ::_exit(not_run);
  if (const char* given = std::getenv("PATH");
      given && std::string_view(given) == instances::vms::default_path)
    ::setenv("PATH", path.c_str(), 1);
  command.push_back(nullptr);
  ::execvp(command[0], command.data());
  exit_with_error(command[0], errno == ENOENT ? not_found : not_run);
}

class command {
public:
  explicit command(int line) : line_(line) {}

  void run(const std::vector<std::string>& words) {
    int theirs[3];
    sigset_t ended;
    ::sigemptyset(&ended);
    ::sigaddset(&ended, SIGCHLD);
    ::sigprocmask(SIG_BLOCK, &ended, nullptr);
    const int ends = ::signalfd(-1, &ended, SFD_CLOEXEC);
    has_terminal_ = !words[3].empty();
    if (has_terminal_ ? !open_terminal(theirs) : !open_pipes(theirs))
      return refuse("failed to create a pipe or terminal");
    if (has_terminal_) read_message();  // the next message holds the terminal size
    child_ = ::fork();
    if (child_ == 0) exec_command(words, theirs);
    if (child_ < 0) return refuse("failed to start a process");
    for (int n = 0; n < (has_terminal_ ? 1 : 3); ++n) ::close(theirs[n]);
    for (const int fd : {in_, out_[0], out_[1]}) ::fcntl(fd, F_SETFL, O_NONBLOCK);
    int state = 0;
    while (::waitpid(child_, &state, WNOHANG) == 0)
      if (!relay(ends)) return hang_up();
    child_ = 0;
    if (!forward_late_output()) return;
    send_message(line_, message_type::ended,
                 std::to_string(WIFEXITED(state) ? WEXITSTATUS(state) : 128 + WTERMSIG(state)));
  }

private:
  bool open_terminal(int (&theirs)[3]) {
    out_[0] = ::posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (out_[0] < 0 || ::unlockpt(out_[0]) != 0) return false;
    in_ = ::fcntl(out_[0], F_DUPFD_CLOEXEC, 0);
    theirs[0] = theirs[1] = theirs[2] = ::open(::ptsname(out_[0]), O_RDWR | O_NOCTTY | O_CLOEXEC);
    return theirs[0] >= 0;
  }

  bool open_pipes(int (&theirs)[3]) {
    for (int n = 0; n < 3; ++n) {
      int ends[2];
      if (::pipe2(ends, O_CLOEXEC) != 0) return false;
      theirs[n] = ends[n == 0 ? 0 : 1];
      (n == 0 ? in_ : out_[n - 1]) = ends[n == 0 ? 1 : 0];
    }
    return true;
  }

  void refuse(const std::string& why) const {
    send_message(line_, message_type::errors, why + "\n");
    send_message(line_, message_type::ended, "126");
  }

  /// Ends the command after its client has disconnected, as is done for commands in containers.
  void hang_up() const { signal_with_children(has_terminal_ ? SIGHUP : SIGKILL); }

  /// No reader of an unfinished input survives to take the closed pipe for the end of the input.
  void signal_with_children(int number) const {
    // The group does not exist until the child has called `setsid`.
    if (::kill(-child_, number) != 0) ::kill(child_, number);
    if (!has_terminal_ && in_ >= 0) host::kill_pipe_readers(in_);
  }

  void signal_command(int number) const {
    if (number == SIGKILL) return signal_with_children(number);
    ::kill(child_, number);
  }

  /// Forwards what remains in the pipes, and what the command's children still write. Returns false
  /// if the host has disconnected.
  bool forward_late_output() {
    using clock = std::chrono::steady_clock;
    constexpr int wait_ms = 50;
    // A longer send is a wait for a slow client, which does not count towards the limit.
    constexpr clock::duration send_time_max = std::chrono::milliseconds(10);
    workflows::late_output late;
    while (!late.is_over() && (out_[0] >= 0 || out_[1] >= 0)) {
      pollfd all[]{{line_, POLLIN, 0}, {out_[0], POLLIN, 0}, {out_[1], POLLIN, 0}};
      const auto began = clock::now();
      ::poll(all, std::size(all), wait_ms);
      const auto woken = clock::now();
      if (all[0].revents != 0 && !read_message()) return false;
      write_stdin();
      for (int which = 0; which < 2; ++which)
        if (all[1 + which].revents != 0) forward_output(which);
      late.add_wait(woken - began + std::min(clock::now() - woken, send_time_max),
                    all[1].revents != 0 || all[2].revents != 0);
    }
    return !late.has_reached_limit() ||
           send_message(line_, has_terminal_ ? message_type::output : message_type::errors,
                        workflows::late_output::limit_notice);
  }

  bool read_message() {
    auto received = instances::vms::next_message(line_);
    if (!received) return false;
    if (received->what == message_type::signal && child_ > 0)
      signal_command(static_cast<int>(number_in(received->content)));
    if (const auto both = decode_strings(received->content);
        received->what == message_type::size && both.size() == 2) {
      const winsize size{static_cast<unsigned short>(number_in(both[1])),
                         static_cast<unsigned short>(number_in(both[0])), 0, 0};
      ::ioctl(out_[0], TIOCSWINSZ, &size);
    }
    if (received->what == message_type::input) input_.push_back(std::move(received->content));
    return true;
  }

  void write_stdin() {
    while (!input_.empty()) {
      auto& next = input_.front();
      const auto n = next.empty() ? -1 : ::write(in_, next.data(), next.size());
      if (n < 0 && !next.empty() && errno == EAGAIN) return;
      if (n < 0 && in_ >= 0) ::close(std::exchange(in_, -1));
      if (n >= 0 && !next.erase(0, static_cast<std::size_t>(n)).empty()) return;
      input_.pop_front();
      send_message(line_, message_type::taken);
    }
  }

  /// Forwards pending standard output (`which` is 0) or standard error (1) to the host. The next
  /// `read_message` notices a lost host.
  void forward_output(int which) {
    char part[32 << 10];
    const auto n = out_[which] < 0 ? 0 : ::read(out_[which], part, sizeof part);
    if (n > 0)
      send_message(line_, which == 0 ? message_type::output : message_type::errors,
                   {part, static_cast<std::size_t>(n)});
    // The descriptor is dropped but not closed, because closing a terminal would hang it up.
    if (n == 0 || (n < 0 && errno != EAGAIN)) out_[which] = -1;
  }

  bool relay(int ends) {
    pollfd all[]{{line_, POLLIN, 0},
                 {out_[0], POLLIN, 0},
                 {out_[1], POLLIN, 0},
                 {input_.empty() ? -1 : in_, POLLOUT, 0},
                 {ends, POLLIN, 0}};
    ::poll(all, std::size(all), -1);
    if (all[0].revents != 0 && !read_message()) return false;
    write_stdin();
    for (int which = 0; which < 2; ++which)
      if (all[1 + which].revents != 0) forward_output(which);
    signalfd_siginfo one{};
    return all[4].revents == 0 || ::read(ends, &one, sizeof one) > 0;
  }

  const int line_;
  bool has_terminal_ = false;
  pid_t child_ = 0;  ///< 0 unless the command runs
  int in_ = -1;
  int out_[2]{-1, -1};
  std::deque<std::string> input_;
};

}  // namespace

void run_command(int line, const std::string& request) {
  constexpr std::size_t words_min = 6;
  if (const auto words = decode_strings(request); words.size() >= words_min)
    command(line).run(words);
}

}  // namespace muster::agent
