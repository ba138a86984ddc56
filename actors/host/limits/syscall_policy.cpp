#include "actors/host/limits/syscall_policy.hpp"

#include "actors/host/limits/mount_policy.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"

#include <cstring>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sstream>
#include <sys/prctl.h>

namespace muster::instances {

namespace {

std::string syscall_setting(const string_map& config, const std::string& key,
                            const std::string& former_key) {
  const auto value = value_in(config, "security.syscalls." + key);
  return value.empty() ? value_in(config, "security.syscalls." + former_key) : value;
}

result<std::string> syscall_rules(const std::string& text) {
  std::string rules;
  if (units::flag(text) == false) return rules;  // earlier releases accepted only this value
  std::istringstream lines(text);
  for (std::string line; std::getline(lines >> std::ws, line);) {
    line.erase(line.find_last_not_of(" \t\r") + 1);
    if (line.starts_with('#')) continue;
    std::string name;
    std::string action;
    std::istringstream(line) >> name >> action;
    const bool has_valid_action = action.empty() || action == "kill" || action == "errno" ||
                                  action == "allow" || action == "trap" || action.starts_with('[');
    if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_[]") != name.npos ||
        !has_valid_action)
      return fail(errc::bad_request,
                  "Invalid line " + in_quotes(line.substr(0, 100)) +
                      " in security.syscalls: name one system call on each line");
    rules += line + "\n";
  }
  return rules;
}

}  // namespace

result<std::string> syscall_policy_of(const string_map& config, const std::string& by_default) {
  const auto allowed = syscall_rules(syscall_setting(config, "allow", "whitelist"));
  auto denied = syscall_rules(syscall_setting(config, "deny", "blacklist"));
  if (!allowed || !denied) return allowed ? denied : allowed;
  const auto mounts = mount_policy_of(config);
  MUSTER_TRY(mounts);
  if (!denied->empty() && !mounts->fuse_programs.empty())
    return fail(errc::bad_request,
                "security.syscalls.deny would not apply to the programs of "
                "security.syscalls.intercept.mount.fuse: unset one of the keys");
  if (const auto intercepted = interception_rules_of(config); !intercepted.empty())
    *denied += "[all]\n" + intercepted;
  const auto has_default =
      units::flag(syscall_setting(config, "deny_default", "blacklist_default"));
  if (!allowed->empty()) {
    if (!denied->empty() || has_default == true || denies_compat_calls(config))
      return fail(errc::bad_request,
                  "security.syscalls.allow is mutually exclusive with security.syscalls.deny* and "
                  "security.syscalls.intercept.*");
    return "2\nallowlist\n[all]\n" + *allowed;
  }
  if (denied->empty()) return has_default == false ? std::string{} : by_default;
  return (has_default == false ? "2\ndenylist\n" : by_default) + "[all]\n" + *denied;
}

std::string interception_rules_of(const string_map& config) {
  // The conditions select character devices, and attribute values of one byte.
  const string_map by_key{
      {"mknod",
       "mknod notify [1,8192,SCMP_CMP_MASKED_EQ,61440]\nmknodat notify "
       "[2,8192,SCMP_CMP_MASKED_EQ,61440]\n"},
      // Without fsopen, programs fall back on mount(2). Remounts, bind mounts and moves need no
      // help.
      {"mount", "fsopen errno 38\nfspick errno 38\nmount notify [3,0,SCMP_CMP_MASKED_EQ,12320]\n"},
      {"sched_setscheduler", "sched_setscheduler notify\n"},
      {"setxattr", "setxattr notify [3,1,SCMP_CMP_EQ]\n"},
      {"sysinfo", "sysinfo notify\n"}};
  std::string all;
  for (const auto& [key, rules] : by_key)
    if (units::is_true(value_in(config, "security.syscalls.intercept." + key))) all += rules;
  if (units::is_true(value_in(config, "security.syscalls.intercept.bpf")) &&
      units::is_true(value_in(config, "security.syscalls.intercept.bpf.devices")))
    all += "bpf notify [0,5,SCMP_CMP_EQ]\n";  // BPF_PROG_LOAD
  return all;
}

bool denies_compat_calls(const string_map& config) {
  return units::is_true(syscall_setting(config, "deny_compat", "blacklist_compat"));
}

status filter_compat_calls() {
  constexpr std::uint32_t x32 = 0x40000000;  // this ABI has its own entry points from 512 to 547
  sock_filter steps[]{BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                      BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, x32 + 512, 0, 2),
                      BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, x32 + 547, 1, 0),
                      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
                      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
  const sock_fprog program{std::size(steps), steps};
  if (::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0) return ok();
  return fail(errc::refused, std::string("Failed to apply security.syscalls.deny_compat: ") +
                                 std::strerror(errno));
}

}  // namespace muster::instances
