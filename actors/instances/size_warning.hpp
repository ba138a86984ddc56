#pragma once
#include "actors/instances/instances_actor.hpp"

namespace muster::instances {

/// Resolves this member's warnings about size limits that a pool does not enforce, once no root
/// disk or volume of the member has a size in that pool. Returns the names of these pools.
std::vector<std::string> resolve_size_warnings(const instances_settings& with,
                                               const acting_member& me);

}  // namespace muster::instances
