#pragma once
#include "actors/host/qemu/nbd_writers.hpp"
#include "actors/instances/drivers/instance_processes.hpp"
#include "actors/instances/drivers/instance_runtime.hpp"
#include "actors/instances/drivers/instance_store.hpp"
#include "storage/instances/container_files.hpp"

namespace muster::instances {

/// The implementations that act on this member's instances.
struct instance_drivers {
  std::shared_ptr<instance_runtime> containers;
  std::shared_ptr<instance_runtime> vms;
  std::shared_ptr<instance_processes> processes;
  std::shared_ptr<instance_store> store;
  std::shared_ptr<instances::vms::nbd_writers> nbd_writers =
      std::make_shared<instances::vms::nbd_writers>();

  [[nodiscard]] instance_runtime& runtime_of(const container& c) const {
    return c.is_machine() ? *vms : *containers;
  }
};

/// Creates the runtimes for LXC and QEMU, and the store for pools that are directories.
instance_drivers make_drivers(const std::string& data_dir);
/// Returns whether `name`, the `type` of a record, is a known instance type.
bool is_instance_kind(std::string_view name);

}  // namespace muster::instances
