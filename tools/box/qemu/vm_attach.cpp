#include "tools/box/qemu/vm_attach.hpp"

#include "actors/host/process/guarded_input.hpp"
#include "actors/host/qemu/agent_calls.hpp"
#include "actors/host/qemu/qmp.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/instances/vm_files.hpp"

#include <csignal>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>

namespace muster::instances::vms {

namespace {

constexpr int not_run = 126;
constexpr int end_unknown = 255;
constexpr int silence_before_ping_ms = 30'000;

/// Pings the agent after a command has been silent for a while, and fails if the agent does not
/// answer. Skips a VM that is paused or waits for space in its pool, because it cannot answer.
status check_not_hung(const container& c) {
  constexpr int answer_within_s = 60;
  const auto directory = container_directory(c.data_dir, c.id);
  const auto runs = [&] {
    if (is_halted(directory)) return false;
    const auto state = qmp(directory + run_name, "screen").query_status("query-status");
    return state && *state == "running";
  };
  if (!runs()) return ok();
  const auto answers = check_agent(c, answer_within_s);
  return !answers && answers.error().code == errc::timed_out && runs() ? answers : ok();
}

int report_to_client(const std::string& text, int code) {
  (void)storage::write_all(STDERR_FILENO, text + "\n");
  return code;
}

std::string command_of(const box::exec& request) {
  std::vector<std::string> words{std::to_string(request.uid), std::to_string(request.gid),
                                 request.cwd, request.with_terminal ? "true" : "",
                                 std::to_string(request.environment.size())};
  for (const auto& [name, value] : request.environment) words.push_back(name + "=" + value);
  words.insert(words.end(), request.command.begin(), request.command.end());
  return encode_strings(words);
}

void send_terminal_size(int line) {
  if (winsize size{}; ::ioctl(STDIN_FILENO, TIOCGWINSZ, &size) == 0)
    send_message(line, message_type::size,
                 encode_strings({std::to_string(size.ws_col), std::to_string(size.ws_row)}));
}

/// Returns a signalfd for the signals that are forwarded to the command. musterd sends arbitrary
/// signals as the value of SIGRTMIN.
int listen_to_signals() {
  sigset_t all;
  ::sigemptyset(&all);
  for (const int s : {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGWINCH, SIGRTMIN})
    ::sigaddset(&all, s);
  ::sigprocmask(SIG_BLOCK, &all, nullptr);
  return ::signalfd(-1, &all, SFD_CLOEXEC);
}

void forward_signal_to_agent(int signals, int line) {
  signalfd_siginfo one{};
  if (::read(signals, &one, sizeof one) != sizeof one) return;
  const int number = static_cast<int>(one.ssi_signo);
  if (number == SIGWINCH) return send_terminal_size(line);
  send_message(line, message_type::signal,
               std::to_string(number == SIGRTMIN ? one.ssi_int : number));
}

}  // namespace

int run_in_vm(const box::exec& request) {
  const int signals = listen_to_signals();
  auto input = host::input_guard::take();
  if (!input) return report_to_client(input.error().detail, not_run);
  if (request.with_terminal) {
    ::setsid();
    // The process needs a controlling terminal to receive SIGWINCH.
    ::ioctl(STDIN_FILENO, TIOCSCTTY, 0);
  }
  const auto line = call_agent(request.target, message_type::command, command_of(request));
  if (!line) return report_to_client(line.error().detail, not_run);
  send_terminal_size(*line);
  // The most stdin messages that the agent may leave unacknowledged, so that a forwarded signal
  // never has to wait behind queued input.
  constexpr int pieces_ahead = 2;
  int untaken = 0;
  for (bool has_input = true;;) {
    pollfd all[]{{*line, POLLIN, 0},
                 {signals, POLLIN, 0},
                 {has_input && untaken < pieces_ahead ? STDIN_FILENO : -1, POLLIN, 0},
                 {input->fd(), POLLIN, 0}};
    if (::poll(all, std::size(all), silence_before_ping_ms) == 0)
      if (const auto hung = check_not_hung(request.target); !hung)
        return report_to_client(hung.error().detail, end_unknown);
    // The agent kills the command when the connection closes.
    if (all[3].revents != 0 && !input->end_if_complete()) return 128 + SIGKILL;
    if (all[1].revents != 0) forward_signal_to_agent(signals, *line);
    if (all[2].revents != 0) {
      char part[32 << 10];
      const auto n = ::read(STDIN_FILENO, part, sizeof part);
      has_input = n > 0;
      send_message(*line, message_type::input, {part, has_input ? static_cast<std::size_t>(n) : 0});
      ++untaken;
    }
    if (all[0].revents == 0) continue;
    const auto received = next_message(*line);
    if (!received)
      return report_to_client(
          "lost the connection to the VM agent: the VM was stopped, restarted or moved",
          end_unknown);
    if (received->what == message_type::taken) --untaken;
    if (received->what == message_type::output)
      (void)storage::write_all(STDOUT_FILENO, received->content);
    if (received->what == message_type::errors)
      (void)storage::write_all(STDERR_FILENO, received->content);
    if (received->what == message_type::ended)
      return static_cast<int>(std::strtol(received->content.c_str(), nullptr, 10) & end_unknown);
  }
}

int attach_vm_console(const container& c) {
  const auto line =
      connect_to_unix_socket(container_directory(c.data_dir, c.id) + run_name, "console");
  if (!line) return report_to_client("Instance is not running", not_run);
  for (;;) {
    pollfd both[]{{*line, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}};
    ::poll(both, std::size(both), -1);
    for (const auto& from : both) {
      if (from.revents == 0) continue;
      char part[4096];
      const auto n = ::read(from.fd, part, sizeof part);
      if (n <= 0 || !storage::write_all(from.fd == *line ? STDOUT_FILENO : *line,
                                        {part, static_cast<std::size_t>(n)}))
        return 0;
    }
  }
}

}  // namespace muster::instances::vms
