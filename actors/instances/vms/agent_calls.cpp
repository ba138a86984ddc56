#include "actors/instances/vms/agent_calls.hpp"

#include "actors/instances/vms/qmp.hpp"
#include "actors/instances/vms/vm_files.hpp"
#include "schemas/basic/quotes.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"

#include <chrono>
#include <csignal>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>

namespace muster::instances::vms {

namespace {

constexpr int not_run = 126;
constexpr int end_unknown = 255;
constexpr int silence_before_ping_ms = 30'000;

/// Sets the socket's send and receive timeouts.
/// @param seconds 0: no timeout
void set_socket_timeout(int line, int seconds) {
  const timeval timeout{seconds, 0};
  for (const int which : {SO_RCVTIMEO, SO_SNDTIMEO})
    ::setsockopt(line, SOL_SOCKET, which, &timeout, sizeof timeout);
}

result<int> connect_to_agent(const container& c) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto reached = connect_to_unix_socket(directory + run_name, "agent");
  storage::descriptor line(reached ? *reached : -1);
  set_socket_timeout(line.fd, 5);
  if (char first = 0; ::read(line.fd, &first, 1) != 1 || first != agent_is_there)
    return fail(errc::unavailable, "VM agent isn't currently running");
  set_socket_timeout(line.fd, 0);
  return std::exchange(line.fd, -1);
}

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

std::string command_of(const helper_wish& w) {
  std::vector<std::string> words{w.option("uid", "0"), w.option("gid", "0"), w.option("cwd", "/"),
                                 w.option("terminal"), std::to_string(w.environment.size())};
  for (const auto& [name, value] : w.environment) words.push_back(name + "=" + value);
  words.insert(words.end(), w.command.begin(), w.command.end());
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

result<int> call_agent(const container& c, message_type what, std::string_view content) {
  auto line = connect_to_agent(c);
  if (line) send_message(*line, what, content);  // a failed send is detected by the next read
  return line;
}

status check_agent(const container& c, int within_s) {
  const auto called = call_agent(c, message_type::ping);
  if (!called) return called.error();
  const storage::descriptor line(*called);
  if (pollfd answered{line.fd, POLLIN, 0}; ::poll(&answered, 1, within_s * 1000) != 0) return ok();
  return fail(errc::timed_out, "The VM agent of " + in_quotes(c.host_name) +
                                   " did not answer within " + std::to_string(within_s) +
                                   " s: restart the agent from the console, or restart the VM");
}

std::string query_agent(const container& c, message_type what, int within_s) {
  const auto called = call_agent(c, what);
  if (!called) return {};
  const storage::descriptor line(*called);
  std::string all;  // one deadline for the whole answer, however slowly it arrives
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(within_s);
  set_socket_timeout(line.fd, within_s);
  char part[4096];
  constexpr std::size_t bytes_max = 256U << 10;
  for (ssize_t n = 0; (n = ::read(line.fd, part, sizeof part)) != 0;) {
    if (n < 0 || all.size() > bytes_max || std::chrono::steady_clock::now() > end) return {};
    all.append(part, static_cast<std::size_t>(n));
  }
  return all;
}

result<int> freeze_guest(const container& c) {
  constexpr int frozen_within_s = 20;
  const auto called = call_agent(c, message_type::freeze);
  if (!called) return called;
  storage::descriptor line(*called);
  set_socket_timeout(line.fd, frozen_within_s);
  if (char frozen = 0; ::read(line.fd, &frozen, 1) == 1) return std::exchange(line.fd, -1);
  return fail(errc::timed_out, "the VM agent did not freeze the file systems within " +
                                   std::to_string(frozen_within_s) + " s");
}

status check_still_frozen(int line) {
  if (pollfd ended{line, POLLIN, 0}; ::poll(&ended, 1, 0) == 0) return ok();
  return fail(errc::timed_out, "the VM agent ended the freeze before the copy was complete");
}

int run_in_vm(const helper_wish& w) {
  const int signals = listen_to_signals();
  if (w.option("terminal") == "true") {
    ::setsid();
    // The process needs a controlling terminal to receive SIGWINCH.
    ::ioctl(STDIN_FILENO, TIOCSCTTY, 0);
  }
  const auto line = call_agent(w.what, message_type::command, command_of(w));
  if (!line) return report_to_client(line.error().detail, not_run);
  send_terminal_size(*line);
  // The most stdin messages that the agent may leave unacknowledged, so that a forwarded signal
  // never has to wait behind queued input.
  constexpr int pieces_ahead = 2;
  int untaken = 0;
  for (bool has_input = true;;) {
    pollfd all[]{{*line, POLLIN, 0},
                 {signals, POLLIN, 0},
                 {has_input && untaken < pieces_ahead ? STDIN_FILENO : -1, POLLIN, 0}};
    if (::poll(all, std::size(all), silence_before_ping_ms) == 0)
      if (const auto hung = check_not_hung(w.what); !hung)
        return report_to_client(hung.error().detail, end_unknown);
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

int attach_vm_console(const helper_wish& w) {
  const auto line =
      connect_to_unix_socket(container_directory(w.what.data_dir, w.what.id) + run_name, "console");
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
