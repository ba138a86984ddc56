#pragma once
#include "schemas/json/json_reader.hpp"

namespace muster::instances::vms {

/// @param system the reply to guest-get-osinfo
inline bool is_windows_guest(const json_object& system) {
  return system.object("return").text("id") == "mswindows";
}

/// Runs a command through qemu-guest-agent, which takes all input before the command starts, and
/// returns all output after it has ended.
/// @param words the strings of a `message_type::command` message
void run_through_qga(const std::string& run, int client, const std::vector<std::string>& words);

}  // namespace muster::instances::vms
