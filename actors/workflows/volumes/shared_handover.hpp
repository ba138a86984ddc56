#pragma once
#include "actors/workflows/context.hpp"

/// Passes unused custom volumes of a shared pool between members, without a copy.
namespace muster::workflows {

/// Returns whether both this member and the leader regard a member as offline.
bool is_known_offline(const context& ctx, const state_view& s, member_id who);
/// Makes `to` the volume's owner. If the current owner is offline, the new owner revokes its
/// access.
status hand_over_volume(const context& ctx, const caller& by, const row_key& key, member_id to);
/// Returns the unused volumes that the devices need, and that other members can hand over to `on`.
std::vector<volume> volumes_to_gather(const state_view& s, project_id project,
                                      const device_map& devices, member_id on);
/// Makes this member the owner of the volumes.
status gather_volumes(const context& ctx, const caller& by, const std::vector<volume>& all);

}  // namespace muster::workflows
