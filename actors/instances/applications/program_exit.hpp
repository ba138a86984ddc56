#pragma once
#include "actors/instances/instances_actor.hpp"

/// Handles application containers whose program has exited.
namespace muster::instances {

inline constexpr const char* application_ends = "Application container ends by itself";

/// Returns whether the container is restarted after its program exits. Without `boot.autorestart`,
/// a failed container is restarted unless it is ephemeral. A replica is always restarted.
bool should_restart(const instance& row, const string_map& config, bool has_failed);
/// Returns whether the container will be restarted. If so, stores the time of the restart in
/// `known` and reports it to users.
bool pause_application(const instances_settings& with, const acting_member& me, const instance& row,
                       memory& known, std::uint64_t now_ms);

}  // namespace muster::instances
