#pragma once
#include "schemas/basic/quotes.hpp"
#include "tools/doctor/facts.hpp"

/// Evaluates the facts that `muster doctor` has gathered, and turns them into findings. Does no
/// I/O.
namespace muster::doctor {

enum class level {
  ok,
  note,       ///< an optional feature is unavailable, or something could be better
  unchecked,  ///< the check could not be made, which never counts as ok
  warning,    ///< muster works, but not as documented
  error,      ///< containers or the cluster will not work
};
const char* name_of(level of);

struct finding {
  level severity;
  std::string check;  ///< the stable name of the check, such as "kernel.veth"
  std::string message;
  /// A shell command for root that fixes the problem; empty if none is needed or none exists.
  std::string fix{};
};
using findings = std::vector<finding>;

/// Evaluates the kernel, ids, cgroups, AppArmor, programs and pools.
findings evaluate_host(const facts& seen);
/// Evaluates musterd, the clock, the ports and the paths to the other members.
findings evaluate_cluster(const facts& seen);
/// Returns the exit code for the findings: 2 with an error, else 1 with a warning, else 0.
int exit_code(const findings& all);

/// Returns the first word of a program's output that is a version number; empty if there is none.
std::string version_in(const std::string& output);

/// Checks that root has a range of subordinate ids, and that no other user shares that range.
finding evaluate_subordinate_ids(const id_facts& ids);

/// The fix that is suggested when a check could not run without root.
inline constexpr const char* rerun_as_root = "sudo muster doctor  # with the same arguments";

}  // namespace muster::doctor
