#include "actors/host/limits/syscall_names.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"

#include <seccomp.h>
#include <set>
#include <sstream>

namespace muster::instances {

namespace {

std::set<std::string> unknown_denied_syscalls(const string_map& config) {
  std::set<std::string> unknown;
  for (const char* key : {"security.syscalls.deny", "security.syscalls.blacklist"}) {
    const auto text = value_in(config, key);
    if (text.empty() || units::flag(text) == false) continue;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines >> std::ws, line);) {
      const auto name = line.substr(0, line.find_first_of(" \t\r"));
      const bool is_directive =
          name.starts_with('#') || name.starts_with('[') || name == "reject_force_umount";
      // A call that only other architectures have resolves to a pseudo number.
      if (!is_directive && ::seccomp_syscall_resolve_name(name.c_str()) == __NR_SCMP_ERROR)
        unknown.insert(name);
    }
  }
  return unknown;
}

}  // namespace

status check_denied_syscalls(const string_map& before, const string_map& config) {
  const auto accepted = unknown_denied_syscalls(before);
  for (const auto& name : unknown_denied_syscalls(config))
    if (!accepted.contains(name))
      return fail(errc::bad_request, "Unknown system call " + in_quotes(name.substr(0, 100)) +
                                         " in security.syscalls.deny: correct or remove the name");
  return ok();
}

}  // namespace muster::instances
