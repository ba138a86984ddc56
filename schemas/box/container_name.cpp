#include "schemas/box/container_name.hpp"

namespace muster::instances {

std::string container_name(object_id id) { return "i" + std::to_string(id.value); }

}  // namespace muster::instances
