#pragma once
#include "schemas/tables.hpp"

namespace muster::instances {

/// Returns the name of an instance's directory, which is also its name for liblxc.
std::string container_name(object_id id);

}  // namespace muster::instances
