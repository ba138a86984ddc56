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
/// Checks that disk paths and NIC names are unique. Also used on an instance's expanded devices.
/// @errors errc::bad_request
status check_disk_paths(const device_map& devices);
/// Checks that proxy devices with `nat` have a static address.
/// @param devices including those of profiles
status check_forwards(const device_map& devices);

}  // namespace muster::http
