#pragma once
#include "actors/instances/instance_driver.hpp"
#include "schemas/json/json_writer.hpp"

namespace muster::http {

/// Writes the fields of a VM's state that follow its status, from the guest agent or else as seen
/// from the host. Blocks briefly.
/// @param use none if the VM does not run
void write_vm_state(json_writer& w, const instances::container& c,
                    const std::optional<instances::usage>& use);
/// Returns the device keys that a running VM gets at its next start, as "devices.NAME.KEY".
std::vector<std::string> pending_device_keys(const instances::container& c);

}  // namespace muster::http
