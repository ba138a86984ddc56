#include "tools/box/lxc/intercepted_caller.hpp"

#include <climits>
#include <filesystem>
#include <fstream>
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace muster::instances {

std::optional<std::uint64_t> status_number(const std::string& process, const std::string& field,
                                           int base) {
  std::ifstream status(process + "/status");
  for (std::string line; std::getline(status, line);)
    if (line.starts_with(field + ":"))
      return std::strtoull(line.c_str() + line.rfind('\t') + 1, nullptr, base);
  return std::nullopt;
}

bool shares_namespace(const std::string& process, const std::string& other,
                      const std::string& type) {
  std::error_code exited;
  return std::filesystem::equivalent(process + "/ns/" + type, other + "/ns/" + type, exited);
}

bool set_effective_capabilities(std::uint64_t wanted) {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  __user_cap_data_struct sets[2]{};
  if (::syscall(SYS_capget, &header, sets) != 0) return false;
  sets[0].effective = sets[0].permitted & static_cast<std::uint32_t>(wanted);
  sets[1].effective = sets[1].permitted & static_cast<std::uint32_t>(wanted >> 32);
  return ::syscall(SYS_capset, &header, sets) == 0;
}

std::string intercepted_call::directory() const {
  return "/proc/self/fd/" + std::to_string(process);
}

bool intercepted_call::has(int capability) const {
  return (status_number(directory(), "CapEff", 16).value_or(0) >> capability & 1) != 0 &&
         shares_namespace(directory(), "/proc/" + std::to_string(init), "user");
}

bool intercepted_call::is_in_privileged_container() const {
  return shares_namespace("/proc/self", "/proc/" + std::to_string(init), "user");
}

std::string intercepted_call::text_at(std::uint64_t address) const {
  char text[PATH_MAX + 1]{};
  return ::pread(memory, text, PATH_MAX, static_cast<off_t>(address)) > 0 ? text : "";
}

bool intercepted_call::join_cgroups() const {
  const std::string top = "/sys/fs/cgroup/";
  std::ifstream groups(directory() + "/cgroup");
  bool has_joined = false;
  for (std::string id, hierarchy, path; std::getline(groups, id, ':') &&
                                        std::getline(groups, hierarchy, ':') &&
                                        std::getline(groups, path);) {
    hierarchy.erase(0, hierarchy.find('=') + 1);
    if (hierarchy.empty() && ::access((top + "unified").c_str(), F_OK) == 0) hierarchy = "unified";
    if (::access((top + hierarchy + "/cgroup.procs").c_str(), F_OK) != 0) continue;  // not mounted
    if (!(std::ofstream(top + hierarchy + path + "/cgroup.procs") << 0 << std::flush)) return false;
    has_joined = true;
  }
  return has_joined;
}

}  // namespace muster::instances
