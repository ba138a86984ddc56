#pragma once
#include "actors/instances/instances_actor.hpp"

/// Handles application containers whose program has exited.
namespace muster::instances {

/// Returns whether the container is restarted after its program exits. If `boot.autorestart` is
/// unset, a replica of an application is always restarted, and any other container only if it
/// failed and is not ephemeral.
bool should_restart(const instance& row, const string_map& config, bool has_failed);
/// Schedules the restart of a container whose program has exited: stores the restart time in
/// `known`, logs it and raises a warning. Returns false if the container is not to be restarted.
bool schedule_restart(const instances_settings& with, const acting_member& me, const instance& row,
                      memory& known, std::uint64_t now_ms);

/// Returns whether an ephemeral application has exited so soon that the client which launched it
/// may not have read its output yet. The deletion waits for that time.
bool awaits_output_reader(const instance& row);

}  // namespace muster::instances
