#pragma once
#include "actors/reconcile/nic_spec.hpp"
#include "schemas/box/container.hpp"
#include "schemas/state_view.hpp"

#include <sys/types.h>

/// Derives from the cluster state how an instance runs on this member. The actors for instances and
/// for networks both act on this result.
namespace muster::instances {

container container_of(const state_view& state, const instance& row, const std::string& data_dir);

/// Returns the instance id for cloud-init, which configures the guest again when the id changes.
std::string cloud_init_id(const instance& row, const string_map& config, const device_map& devices);
constexpr const char* cloud_init_key = "volatile.cloud-init.instance-id";
/// Returns the name of the links to an instance's files: NAME, or PROJECT_NAME.
std::string shown_name(const std::string& project, const std::string& name);
/// Returns the current device number of a host path, or nothing if there is no such device.
/// @param kind S_IFCHR or S_IFBLK
std::optional<dev_t> device_at(const std::string& path, mode_t kind);

}  // namespace muster::instances
