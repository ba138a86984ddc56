#pragma once
#include "actors/host/qemu/hardware.hpp"
#include "actors/host/qemu/qmp.hpp"

/// Applies the keys `raw.qemu.conf`, `raw.qemu.qmp.*` and `raw.qemu.scriptlet` to a starting VM.
namespace muster::instances::vms {

/// @errors errc::bad_request
result<std::vector<json_object>> startup_commands_of(const string_map& config,
                                                     const std::string& key);

/// @param stage "early", "pre-start" or "post-start"
status run_startup_commands(qmp& to, const virtual_machine& c, const base_hardware& of,
                            const std::string& stage);

/// The key in `container::config` with the instance as JSON, if it has a scriptlet.
constexpr const char* scriptlet_instance_key = "volatile.scriptlet.instance";

struct qemu_setup {
  std::vector<std::string> words;
  std::string file{};  ///< the text for -readconfig; empty if the VM needs none
};
/// Returns `arguments_for` after `raw.qemu.conf` and the scriptlet's stage "config", which may also
/// change the NVRAM.
result<qemu_setup> customized_setup(const virtual_machine& c, const base_hardware& of);

}  // namespace muster::instances::vms
