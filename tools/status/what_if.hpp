#pragma once
#include <string>
#include <vector>

/// `muster what-if`: predicts the effect of an outage or an evacuation. Both functions return the
/// command's exit code; docs/concepts/cluster.md lists the codes.
namespace muster::tools {

/// Prints what the loss of members would do to the quorum, the roles and the instances.
/// @param lose member names, or domain=NAME for all members of a failure domain
int what_if_lost(const std::string& data_dir, const std::vector<std::string>& lose, bool as_json);
/// Prints what an evacuation of the member would do with each instance.
/// @param mode a value of `incus cluster evacuate --action`
int what_if_evacuated(const std::string& data_dir, const std::string& member,
                      const std::string& mode, bool as_json);

}  // namespace muster::tools
