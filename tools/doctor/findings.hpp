#pragma once
#include "tools/doctor/facts.hpp"

/// Turns facts into findings. Pure.
namespace muster::doctor {

enum class level {
  ok,
  note,       ///< an optional feature is unavailable, or something could be better
  unchecked,  ///< nothing is known; never counted as ok
  warning,    ///< muster works, but not as documented
  error,      ///< containers or the cluster will not work
};
const char* name_of(level of);

struct finding {
  level severity;
  std::string check;  ///< a stable name such as "kernel.veth"
  std::string message;
  std::string fix{};  ///< a shell command for root; empty if none is needed or none exists
};
using findings = std::vector<finding>;

/// Evaluates the kernel, ids, cgroups, AppArmor, programs and pools.
findings evaluate_host(const facts& seen);
/// Evaluates musterd, the clock, the ports and the paths to the other members.
findings evaluate_cluster(const facts& seen);
/// Returns 2 if there is an error, else 1 if there is a warning, else 0.
int exit_code(const findings& all);

/// Returns the text as one word of a shell command.
std::string shell_word(const std::string& text);
/// Returns the first word of a program's output that is a version number; empty if there is none.
std::string version_in(const std::string& output);

/// Checks that root has subordinate ids, and that they are nobody else's.
finding evaluate_subordinate_ids(const id_facts& ids);

/// The fix of a check that needs root.
inline constexpr const char* rerun_as_root = "sudo muster doctor  # with the same arguments";

}  // namespace muster::doctor
