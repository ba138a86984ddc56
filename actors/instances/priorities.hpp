#pragma once
#include "actors/instances/boot_order.hpp"
#include "schemas/state_view.hpp"

/// Determines the order in which instances start and stop during boot, shutdown, evacuation and
/// restore.
namespace muster::instances {

/// Returns the settings that determine when the instance starts during the member's boot. An
/// instance without `boot.autostart.priority` and `boot.autostart.delay` has the priority
/// `boot_order::before_all`.
boot_wish boot_position(const state_view& s, const instance& row);
/// Groups instances by the `boot.stop.priority` of their expanded configurations, the highest
/// priority first. Each group holds indices into `configs`.
std::vector<std::vector<std::size_t>> stop_groups(const std::vector<string_map>& configs);

}  // namespace muster::instances
