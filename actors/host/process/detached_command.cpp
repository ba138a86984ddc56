#include "actors/host/process/detached_command.hpp"

#include "actors/host/process/process.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <cstring>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::host {

namespace {

/// Runs its arguments, which the shell does not interpret, and stores their exit code in the file
/// $0. Its stdin holds the lock. The first line undoes settings of musterd.
constexpr const char* detached_wrapper =
    R"(unset NOTIFY_SOCKET WATCHDOG_USEC; umask 022; cd /; echo 0 >/proc/self/oom_score_adj
(exec "$@" </dev/null); printf %s $? >"$0"; sync "$0")";

}  // namespace

result<std::optional<int>> detached_command::poll(
    const std::vector<std::string>& command, const std::vector<std::string>& environment) const {
  ::mkdir(directory_.c_str(), 0700);
  const storage::descriptor lock(
      ::open((prefix_ + ".lock").c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600));
  if (lock.fd < 0)
    return fail(errc::refused, "cannot open " + prefix_ + ".lock: " + std::strerror(errno));
  if (::flock(lock.fd, LOCK_EX | LOCK_NB) != 0) return std::optional<int>();
  const auto started = storage::read_file(prefix_ + ".run");
  if (!started && started.error().code != errc::not_found) return started.error();
  if (started && *started == run_) {
    const auto text = storage::read_file(prefix_ + ".exit");
    const auto code = text ? units::number(*text, 255) : std::nullopt;
    if (!code)
      return fail(errc::unknown_outcome, "the command was interrupted, and may be incomplete");
    return std::optional(static_cast<int>(*code));
  }
  ::unlink((prefix_ + ".exit").c_str());
  const storage::descriptor log(
      ::open(log_path().c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0600));
  if (log.fd < 0)
    return fail(errc::refused, "cannot create " + log_path() + ": " + std::strerror(errno));
  MUSTER_TRY(storage::write_file_durably(prefix_ + ".run", run_, 0600));
  std::vector<std::string> wrapped{"setsid", "--fork",         "/bin/sh",
                                   "-c",     detached_wrapper, prefix_ + ".exit"};
  wrapped.insert(wrapped.end(), command.begin(), command.end());
  const auto child = start_program(wrapped, environment, {lock.fd, log.fd, log.fd}, nullptr);
  MUSTER_TRY(child);
  if (wait_for_end(*child) != 0) return fail(errc::refused, "the command could not be started");
  return std::optional<int>();
}

bool detached_command::is_running() const {
  const storage::descriptor lock(::open((prefix_ + ".lock").c_str(), O_RDONLY | O_CLOEXEC));
  return lock.fd >= 0 && ::flock(lock.fd, LOCK_EX | LOCK_NB) != 0;
}

std::string detached_command::output() const { return printable_tail(log_path(), 2048); }

std::string printable_tail(const std::string& path, unsigned shown_bytes) {
  const storage::descriptor log(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string text(shown_bytes, '\0');
  const auto read = ::pread(log.fd, text.data(), text.size(),
                            std::max<off_t>(0, ::lseek(log.fd, 0, SEEK_END) - shown_bytes));
  text.resize(static_cast<std::size_t>(std::max<ssize_t>(read, 0)));
  std::ranges::replace_if(text, [](char c) { return c != '\n' && (c < ' ' || c > '~'); }, ' ');
  return text;
}

}  // namespace muster::host
