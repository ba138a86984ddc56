#pragma once
#include "http/config/keys.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"
#include "schemas/state_view.hpp"

namespace muster::http {

/// Returns one key table for each device type.
const std::vector<key_table>& device_keys();

/// Validates the devices of an instance or profile.
/// @errors errc::bad_request, naming the device
status check_devices(const device_map& devices);
/// Checks that the pools and networks that the devices name exist.
/// @param of the project that has the devices
/// @errors errc::bad_request
status check_pools_and_networks(const state_view& s, project_id of, const device_map& devices);
/// Checks that disk paths and NIC names are unique. Also called for an instance's expanded devices,
/// which include those of its profiles.
/// @errors errc::bad_request
status check_disk_paths(const device_map& devices);
/// Checks that each proxy device with `nat=true` connects to the static address of a NIC.
/// @param devices the instance's devices, including those of its profiles
status check_forwards(const state_view& s, project_id of, const device_map& devices);

}  // namespace muster::http
