#include "actors/host/limits/oom_kills.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

/// The clock of the kernel log drifts away from the monotonic clock, so the window is wide.
constexpr std::chrono::minutes recent(10);

/// Returns the text between the first `before` and the next comma, or an empty text.
std::string_view field_after(std::string_view text, std::string_view before) {
  const auto at = text.find(before);
  if (at == std::string_view::npos) return {};
  text.remove_prefix(at + before.size());
  return text.substr(0, text.find(','));
}

/// @param record "PRIORITY,SEQUENCE,MICROSECONDS,FLAGS;TEXT"
bool is_recent(std::string_view record) {
  const auto logged = units::number(field_after(record.substr(record.find(',') + 1), ","));
  return logged && std::chrono::microseconds(*logged) + recent >=
                       std::chrono::steady_clock::now().time_since_epoch();
}

bool has_pids_of_host() {
  constexpr ino_t initial_pid_namespace = 0xEFFFFFFC;  // PROC_PID_INIT_INO
  struct stat about{};
  return ::stat("/proc/self/ns/pid", &about) == 0 && about.st_ino == initial_pid_namespace;
}

}  // namespace

bool is_oom_kill(std::string_view record, const std::string& tree, int victim) {
  // The cgroup whose limit was reached.
  const auto cgroup = std::string(field_after(record, ",oom_memcg=")) + "/";
  if (cgroup.find("/" + tree + "/") == std::string::npos) return false;
  // The name of the process comes before its pid, and may contain anything.
  const auto pid = record.substr(std::min(record.rfind(",pid="), record.size()));
  return victim == 0 || field_after(pid, ",pid=") == std::to_string(victim);
}

std::optional<bool> has_exceeded_memory_limit(const std::string& data_dir, object_id id, int init) {
  const storage::descriptor log(::open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (log.fd < 0) return std::nullopt;
  const auto tree = cgroup_tree(data_dir, id);
  const int victim = has_pids_of_host() ? init : 0;
  std::array<char, 8192> buffer{};
  while (true) {
    const auto size = ::read(log.fd, buffer.data(), buffer.size());
    if (size < 0 && (errno == EPIPE || errno == EINTR))
      continue;  // EPIPE: records were overwritten
    if (size <= 0) return errno == EAGAIN ? std::optional(false) : std::nullopt;
    const std::string_view record(buffer.data(), static_cast<std::size_t>(size));
    if (is_oom_kill(record, tree, victim) && is_recent(record)) return true;
  }
}

}  // namespace muster::instances
