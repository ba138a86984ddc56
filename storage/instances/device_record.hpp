#pragma once
#include "schemas/box/container.hpp"

namespace muster::instances {

/// The devices of a running container, as muster-box stores them in the container's directory.
struct device_record {
  container has;  ///< only `data_dir`, `id`, `config`, `nics`, `disks` and `proxies` are stored
  string_map notes;
};

/// The file with the devices that a running container has now. Its note `init` is the pid of the
/// container's init.
inline constexpr const char* devices_name = "/devices";
/// The file with the devices at the start. They apply again after the container reboots itself.
inline constexpr const char* start_devices_name = "/devices.start";

/// Writes the record as a list of words. Containers keep running during an upgrade, so this format
/// must not change.
status store_device_record(const std::string& path, const device_record& record);
/// @errors errc::not_found, errc::corrupt
result<device_record> load_device_record(const std::string& path);

}  // namespace muster::instances
