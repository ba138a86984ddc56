#pragma once
#include "schemas/state_view.hpp"
#include "schemas/volume_driver_table.hpp"

/// Pools whose storage all members can access. An instance or volume in such a pool still has one
/// owner, but changes its owner without a copy.
namespace muster {

/// Returns whether all members can use a volume at once. Such a pool has only custom volumes, and a
/// volume's owner only manages the volume.
constexpr bool is_concurrent_driver(std::string_view driver) {
  return access_of_driver(driver) == volume_access::concurrent;
}
constexpr bool is_shared_driver(std::string_view driver) {
  return access_of_driver(driver) != volume_access::local;
}
/// The value of `replica_policy::healing` for an instance that fails over with its shared disks.
inline constexpr const char* shared_healing = "shared";

bool is_shared_pool(const state_view& s, const std::string& pool);
bool is_concurrent_pool(const state_view& s, const std::string& pool);
/// Returns whether the instances of a member can use the volume.
bool is_usable_on(const state_view& s, const volume& v, member_id on);
/// Returns whether the volume is usable on one member at a time, and changes that member without a
/// copy.
bool can_be_handed_over(const state_view& s, const volume& v);
bool has_shared_root(const state_view& s, const instance& i);
/// Returns why the member `to` cannot take over the shared disks of the instance; empty if it can.
std::string takeover_obstacle(const state_view& s, const instance& i, member_id to);
/// Returns `carry_instance::volumes` for an instance with shared disks, whose volumes keep their
/// uuids.
string_map unchanged_uuids(const state_view& s, const instance& i);

}  // namespace muster
