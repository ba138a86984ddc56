#include "actors/instances/instance_driver.hpp"
#include "actors/instances/vms/vm_driver.hpp"

namespace muster::instances {

std::shared_ptr<instance_driver> make_driver(const std::string& data_dir) {
  return std::make_shared<vms::vm_driver>(data_dir);
}

bool is_instance_kind(std::string_view name) { return name == "container" || name == machine_type; }

}  // namespace muster::instances
