#pragma once
#include "actors/reconcile/instance_spec.hpp"

/// The state Ready, which a guest reports, and which lasts until its next boot.
namespace muster::instances {

struct instances_settings;

constexpr const char* ready_key = "volatile.last_state.ready";

inline bool has_reported_ready(const instance& row) {
  return value_in(row.config, ready_key) == "true";
}
/// Records on this member which init or QEMU process has reported the state.
status record_ready_process(const std::string& data_dir, object_id id, pid_t init);
/// Clears the state before a start, unless the instance arrives by a live migration.
status clear_ready_for_start(const instances_settings& with, const row_key& key);
/// Clears the state if a process other than `init` has reported it.
status clear_ready_after_reboot(const instances_settings& with, const instance& row, pid_t init);

}  // namespace muster::instances
