#pragma once
#include "schemas/records.hpp"

/// The logs that liblxc and QEMU write. Their directory belongs to the instance, so only regular
/// files are used, and symbolic links are not followed.
namespace muster::instances {

/// Returns the last MiB of the log, or nothing if the log does not exist.
std::optional<std::string> read_runtime_log(const std::string& data_dir, object_id instance,
                                            const std::string& name);
void clear_runtime_log(const std::string& data_dir, object_id instance, const std::string& name);

}  // namespace muster::instances
