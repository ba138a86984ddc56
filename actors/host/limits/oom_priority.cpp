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

}  // namespace

status apply_oom_priority(pid_t first, const string_map& config) {
  constexpr std::size_t processes_max = 4096;
  const auto text = value_in(config, "limits.memory.oom_priority");
  if (text.empty() && value_in(config, "raw.lxc").find("oom_score_adj") != std::string::npos)
    return ok();
  const auto wanted = std::to_string(std::strtol(text.c_str(), nullptr, 10));
  const auto before = host::text_in(oom_file_of(first));
  if (before.empty() || before == wanted) return ok();
  std::vector<pid_t> found{first};
  for (std::size_t n = 0; n < std::min(found.size(), processes_max); ++n) {
    const auto process = found[n];
    if (host::text_in(oom_file_of(process)) != before) continue;
    // A descendant may have exited.
    if (!(std::ofstream(oom_file_of(process)) << wanted << std::flush) && n == 0)
      return text.empty() ? ok()
                          : fail(errc::refused, "Failed to set limits.memory.oom_priority to " +
                                                    wanted + ": " + std::strerror(errno));
    const auto pid = std::to_string(process);
    std::ifstream children("/proc/" + pid + "/task/" + pid + "/children");
    for (pid_t child = 0; children >> child;) found.push_back(child);
  }
  return ok();
}

status inherit_oom_priority(pid_t first) {
  return apply_oom_priority(::getpid(),
                            {{"limits.memory.oom_priority", host::text_in(oom_file_of(first))}});
}

}  // namespace muster::instances
