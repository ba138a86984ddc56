#include "actors/host/limits/oom_priority.hpp"

#include "actors/host/tree.hpp"

#include <cstring>
#include <fstream>
#include <unistd.h>

namespace muster::instances {

namespace {

std::string oom_file_of(pid_t process) {
  return "/proc/" + std::to_string(process) + "/oom_score_adj";
}

/// @param priority if unset, the score is reset, and a failure to do so is ignored
status set_oom_scores(pid_t first, std::optional<std::int64_t> priority) {
  constexpr std::size_t processes_max = 4096;
  const auto wanted = std::to_string(priority.value_or(0));
  const auto before = host::text_in(oom_file_of(first));
  if (before.empty() || before == wanted) return ok();
  std::vector<pid_t> found{first};
  for (std::size_t n = 0; n < std::min(found.size(), processes_max); ++n) {
    const auto process = found[n];
    if (host::text_in(oom_file_of(process)) != before) continue;
    // A descendant may have exited.
    if (!(std::ofstream(oom_file_of(process)) << wanted << std::flush) && n == 0)
      return !priority ? ok()
                       : fail(errc::refused, "Failed to set limits.memory.oom_priority to " +
                                                 wanted + ": " + std::strerror(errno));
    const auto pid = std::to_string(process);
    std::ifstream children("/proc/" + pid + "/task/" + pid + "/children");
    for (pid_t child = 0; children >> child;) found.push_back(child);
  }
  return ok();
}

}  // namespace

status apply_oom_priority(pid_t first, const container& c) {
  const bool has_raw_score =
      value_in(c.config, "raw.lxc").find("oom_score_adj") != std::string::npos;
  if (!c.limits.oom_priority && has_raw_score) return ok();
  return set_oom_scores(first, c.limits.oom_priority);
}

status inherit_oom_priority(pid_t first) {
  const auto score = host::text_in(oom_file_of(first));
  if (score.empty()) return set_oom_scores(::getpid(), std::nullopt);
  return set_oom_scores(::getpid(), std::strtol(score.c_str(), nullptr, 10));
}

}  // namespace muster::instances
