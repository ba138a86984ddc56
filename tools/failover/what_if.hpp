#pragma once
#include <string>
#include <vector>

/// `muster what-if`. Both functions return the exit code; docs/concepts/cluster.md lists them.
namespace muster::tools {

/// Prints what the loss of members would do to the quorum, the roles and the instances.
/// @param lose names, and domain=NAME for all members of a failure domain
int what_if_lost(const std::string& data_dir, const std::vector<std::string>& lose);
/// Prints the plan of an evacuation. @param mode as `incus cluster evacuate --action`
int what_if_evacuated(const std::string& data_dir, const std::string& member,
                      const std::string& mode);

}  // namespace muster::tools
