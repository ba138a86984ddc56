#pragma once
#include "actors/instances/boot/boot_order.hpp"
#include "schemas/state_view.hpp"

/// The order of starts and stops, shared by boot, shutdown, evacuation and restore.
namespace muster::instances {

/// Returns the instance's position in a `boot_order`. An instance without `boot.autostart.priority`
/// and `boot.autostart.delay` has the priority `boot_order::before_all`.
boot_wish boot_position(const state_view& s, const instance& row);
/// Groups expanded configurations by `boot.stop.priority`, the highest first. Returns their
/// indices.
std::vector<std::vector<std::size_t>> stop_groups(const std::vector<string_map>& configs);

}  // namespace muster::instances
