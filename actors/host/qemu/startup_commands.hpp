#pragma once
#include "actors/host/qemu/qmp.hpp"

/// The QMP commands of the keys `raw.qemu.qmp.*`.
namespace muster::instances::vms {

/// @errors errc::bad_request
result<std::vector<json_object>> startup_commands_of(const string_map& config,
                                                     const std::string& key);

/// @param stage "early", "pre-start" or "post-start"
status run_startup_commands(qmp& to, const string_map& config, const std::string& stage);

}  // namespace muster::instances::vms
