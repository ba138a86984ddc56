#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/state_view.hpp"

namespace muster::http {

result<instance> instance_named(const state_view& s, const std::string& in,
                                const std::string& name);
/// Returns the named instance, or without a name those of `otherwise` that are in the project.
/// @param in empty means the default project for a name, and all projects otherwise
result<std::vector<instance>> selected_instances(const state_view& s, const std::string& in,
                                                 const std::string& name,
                                                 std::vector<instance> otherwise);
/// Fails while members of an earlier release may be in the cluster.
status require_current_level(const state_view& s, const std::string& action);

}  // namespace muster::http
