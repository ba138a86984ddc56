#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/tables.hpp"

/// Finds configurations with which an instance cannot start.
namespace muster::instances {

/// Checks the keys that depend on each other, in an instance's configuration with its profiles.
/// @errors errc::bad_request
status check_key_combinations(const string_map& config, bool of_machine);

}  // namespace muster::instances
