#include "actors/host/net/daemon_program.hpp"

#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/threads/waits.hpp"

#include <csignal>
#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace muster::host_net {

namespace {

constexpr int stop_timeout_ms = 3000;
constexpr auto pid_file_timeout = std::chrono::seconds(3);
constexpr auto pid_file_poll = std::chrono::milliseconds(5);

std::string command_line_of(pid_t process) {
  const auto line = storage::read_file("/proc/" + std::to_string(process) + "/cmdline");
  return line ? *line : std::string{};
}

}  // namespace

pid_t daemon_program::pid() const {
  const auto text = storage::read_file(pid_file_);
  const auto number = text ? units::number(text->substr(0, text->find('\n')), INT32_MAX) : 0;
  const auto process = static_cast<pid_t>(number.value_or(0));
  return process > 1 && command_line_of(process).find(pid_file_) != std::string::npos ? process : 0;
}

bool daemon_program::runs_as(const netns& where, const arguments& command) const {
  const auto process = pid();
  std::string line;
  for (const auto& argument : command) line += argument + '\0';
  return process != 0 && command_line_of(process) == line &&
         netns::of_process(process).inode() == where.inode();
}

status daemon_program::start(const netns& where, const arguments& command) const {
  MUSTER_TRY(run(where, command));
  const auto deadline = std::chrono::steady_clock::now() + pid_file_timeout;
  if (storage::wait_until(deadline, "the PID file of " + command.front(),
                          storage::every(pid_file_poll), [this] { return pid() != 0; }))
    return ok();
  return fail(errc::refused, command.front() + " exited right after its start: see the system log");
}

void daemon_program::reload() const {
  if (const auto process = pid(); process != 0) ::kill(process, SIGHUP);
}

status daemon_program::stop() const {
  auto stopped = end_process();
  // A program that was killed, or that ran before a power cut, has left its pid file.
  if (stopped) ::unlink(pid_file_.c_str());
  return stopped;
}

status daemon_program::end_process() const {
  const auto process = pid();
  if (process == 0) return ok();
  const storage::descriptor handle(static_cast<int>(::syscall(SYS_pidfd_open, process, 0)));
  if (handle.fd < 0 || pid() != process) return ok();  // the process has exited meanwhile
  for (const int signal_number : {SIGTERM, SIGKILL}) {
    ::syscall(SYS_pidfd_send_signal, handle.fd, signal_number, nullptr, 0);
    pollfd ended{handle.fd, POLLIN, 0};
    if (::poll(&ended, 1, stop_timeout_ms) > 0) return ok();
  }
  return fail(errc::timed_out, "Process " + std::to_string(process) + " did not exit");
}

}  // namespace muster::host_net
