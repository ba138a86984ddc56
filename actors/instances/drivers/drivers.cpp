#include "actors/instances/drivers/drivers.hpp"

#include "actors/instances/drivers/container_watch.hpp"
#include "actors/instances/drivers/directory_store.hpp"
#include "actors/instances/drivers/lxc_runtime.hpp"
#include "actors/instances/drivers/qemu_runtime.hpp"

namespace muster::instances {

instance_drivers make_drivers(const std::string& data_dir) {
  const auto processes = std::make_shared<container_watch>(data_dir);
  const auto store = std::make_shared<directory_store>(data_dir, processes);
  return {std::make_shared<lxc_runtime>(processes, store),
          std::make_shared<qemu_runtime>(processes, store), processes, store};
}

bool is_instance_kind(std::string_view name) { return name == "container" || name == machine_type; }

}  // namespace muster::instances
