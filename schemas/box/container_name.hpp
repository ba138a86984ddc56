#pragma once
#include "schemas/tables.hpp"

namespace muster::instances {

/// Returns the name of an instance's directory and of its container, such as "i7".
std::string container_name(object_id id);

}  // namespace muster::instances
