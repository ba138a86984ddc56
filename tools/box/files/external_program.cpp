#include "tools/box/files/external_program.hpp"

#include "actors/host/process/process.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/disk/write_all.hpp"
#include "tools/box/child_process.hpp"

#include <array>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace muster::instances {

namespace {

/// Returns the bytes that the child has read and written.
/// @param processes a descriptor of /proc
std::uint64_t io_bytes_of(int processes, pid_t child) {
  const storage::descriptor counts(
      ::openat(processes, (std::to_string(child) + "/io").c_str(), O_RDONLY | O_CLOEXEC));
  std::array<char, 128> text{};
  if (::read(counts.fd, text.data(), text.size() - 1) <= 0) return 0;
  std::uint64_t all = 0;
  for (const char* name : {"rchar:", "wchar:"})
    if (const char* at = std::strstr(text.data(), name))
      all += std::strtoull(at + std::strlen(name), nullptr, 10);
  return all;
}

/// Until the child exits, writes a dot to stdout whenever the child has made progress, and a space
/// while it has not. Returns an error if the child has to be killed: the caller is gone, a disk is
/// nearly full or the I/O limit is exceeded.
status watch_external(int processes, pid_t child, const external_program& what) {
  constexpr int poll_interval_ms = 200;
  // The least I/O that counts as progress; an idle program does less.
  constexpr std::uint64_t step_bytes = 32U << 10;
  const storage::descriptor ended(static_cast<int>(::syscall(SYS_pidfd_open, child, 0)));
  for (std::uint64_t reported = 0; ended.fd >= 0;) {
    std::array<pollfd, 2> both{{{ended.fd, POLLIN, 0}, {STDOUT_FILENO, 0, 0}}};
    ::poll(both.data(), both.size(), poll_interval_ms);
    if (both[0].revents != 0) break;
    if (both[1].revents != 0)
      return fail(errc::refused, "the command was cancelled: its caller has exited");
    for (const auto& directory : what.written) MUSTER_TRY(storage::check_room(directory, 0));
    if (const auto now = io_bytes_of(processes, child); now >= reported + step_bytes) {
      if (what.bytes_max != 0 && now > what.bytes_max)
        return fail(errc::too_large,
                    "the unpacked data exceeds the limit for an input of this size");
      reported = now;
      (void)storage::write_all(STDOUT_FILENO, ".");
    } else {
      (void)storage::write_all(STDOUT_FILENO, " ");
    }
  }
  return ok();
}

}  // namespace

std::vector<char*> exec_arguments(std::vector<std::string>& words) {
  std::vector<char*> all;
  all.reserve(words.size() + 1);
  for (auto& word : words) all.push_back(word.data());
  all.push_back(nullptr);
  return all;
}

status run_external(external_program what) {
  constexpr int behind_instances = 10;
  const auto program = host::find_program(what.command.front());
  if (program.empty())
    return fail(errc::refused, "install the Debian package " + what.command.front());
  (void)::signal(SIGPIPE, SIG_IGN);
  const storage::descriptor processes(what.processes >= 0 ? ::dup(what.processes)
                                                          : ::open("/proc", O_PATH | O_CLOEXEC));
  const storage::descriptor output(what.discards_output ? ::open("/dev/null", O_RDWR | O_CLOEXEC)
                                                        : ::memfd_create("output", MFD_CLOEXEC));
  const auto become_program = [&] {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::setpriority(PRIO_PROCESS, 0, behind_instances);
    ::dup2(output.fd, STDOUT_FILENO);
    ::closefrom(STDERR_FILENO + 1);
    for (const auto& [name, value] : what.environment) ::setenv(name.c_str(), value.c_str(), 1);
    ::execv(program.c_str(), exec_arguments(what.command).data());
    return 127;
  };
  auto child = output.fd < 0 ? child_process() : child_process::start(become_program);
  if (!child)
    return fail(errc::unavailable,
                std::string("failed to fork a process: ") + std::strerror(errno));
  auto watched = watch_external(processes.fd, child.pid(), what);
  if (!watched) child.kill_and_reap();
  const auto code = child.wait();
  std::string part = "\n";
  for (off_t at = 0; !part.empty() && storage::write_all(STDOUT_FILENO, part);) {
    part.resize(1U << 16);
    const auto got = std::max<ssize_t>(::pread(output.fd, part.data(), part.size(), at), 0);
    part.resize(static_cast<std::size_t>(got));
    at += got;
  }
  if (!watched || code == 0) return watched;
  return fail(errc::refused, !code || *code > 128 ? what.command.front() + " was killed" : "");
}

}  // namespace muster::instances
