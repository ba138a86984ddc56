#pragma once
#include "actors/instances/instance_driver.hpp"
#include "schemas/json/json_writer.hpp"

namespace muster::http {

/// Fields of a machine's state behind its status: what its agent says, else what is seen from
/// outside. Blocks for a moment. @param use none: it does not run
void write_machine_state(json_writer& w, const instances::container& c,
                         const std::optional<instances::usage>& use);
/// Returns the device keys that a running VM gets at its next start, as "devices.NAME.KEY".
std::vector<std::string> device_keys_that_wait(const instances::container& c);

}  // namespace muster::http
