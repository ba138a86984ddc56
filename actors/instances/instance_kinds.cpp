#include "actors/instances/instance_driver.hpp"
#include "actors/instances/machines/machine_driver.hpp"

namespace muster::instances {

std::shared_ptr<instance_driver> make_driver(const std::string& data_dir) {
  return std::make_shared<machines::machine_driver>(data_dir);
}

bool is_instance_kind(std::string_view name) { return name == "container" || name == machine_type; }

}  // namespace muster::instances
