#pragma once
#include "actors/instances/drivers/drivers.hpp"
#include "schemas/json/json_writer.hpp"

namespace muster::http {

/// Writes the JSON fields of a VM's state, except for its status. The values come from the guest
/// agent if it answers, and otherwise from the host. Blocks the calling thread briefly.
/// @param use the resource usage of the VM's process; absent if the VM is not running
void write_vm_state(json_writer& w, const instances::container& c,
                    const std::optional<instances::usage>& use);
/// Returns the changed device keys that take effect only at the running VM's next start, as
/// "devices.NAME.KEY".
std::vector<std::string> pending_device_keys(const instances::container& c);

}  // namespace muster::http
