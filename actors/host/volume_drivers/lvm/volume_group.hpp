#pragma once
#include "actors/host/volume_drivers/lvm/commands.hpp"
#include "storage/driver_pools/volume_driver.hpp"

/// Creates, checks and destroys the volume group and the thin pool of a storage pool.
namespace muster::lvm {

inline constexpr const char* volume_prefix = "muster_";
/// The use of a thin pool's data or metadata space that raises a warning, and that stops new
/// volumes.
inline constexpr double warning_percent = 80;
inline constexpr double refusal_percent = 95;

bool is_lvm_name(std::string_view name);
result<storage::opened_pool> open_pool(const storage::pool_source& source);
status check_source(const storage::pool_source& source);
status destroy_pool(const storage::pool_source& source);
result<std::string> find_damage(const storage::pool_source& source);
/// Says which space of the thin pool is used to at least `percent`, and how to enlarge it; empty if
/// neither is.
std::string shortage_of(const thin_pool& pool, const logical_volume& state, double percent);

}  // namespace muster::lvm
