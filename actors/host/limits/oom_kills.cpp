#include "actors/host/limits/oom_kills.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"

#include <array>
#include <cerrno>
#include <chrono>
#include <fcntl.h>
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

}  // namespace

std::optional<bool> has_exceeded_memory_limit(const std::string& data_dir, object_id id) {
  const storage::descriptor log(::open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (log.fd < 0) return std::nullopt;
  const auto tree = "/" + cgroup_tree(data_dir, id) + "/";
  std::array<char, 8192> buffer{};
  while (true) {
    const auto size = ::read(log.fd, buffer.data(), buffer.size());
    if (size < 0 && (errno == EPIPE || errno == EINTR))
      continue;  // EPIPE: records were overwritten
    if (size <= 0) return errno == EAGAIN ? std::optional(false) : std::nullopt;
    const std::string_view record(buffer.data(), static_cast<std::size_t>(size));
    // The cgroup whose limit was reached.
    const auto cgroup = std::string(field_after(record, ",oom_memcg=")) + "/";
    if (cgroup.find(tree) != std::string::npos && is_recent(record)) return true;
  }
}

}  // namespace muster::instances
