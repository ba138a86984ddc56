#pragma once
#include "actors/reconcile/driver.hpp"

/// Storage drivers. Each has a file in this directory and an entry in pool_drivers.cpp, or is a
/// volume driver (actors/host/volume_drivers).
namespace muster::keeper {

/// A storage driver. `make` and `remove` run programs; both block and are idempotent.
struct pool_driver : driver {
  /// The configuration keys whose values `make` may choose. If the user unsets such a key, the
  /// value that `make` chose stays in effect.
  std::vector<std::string_view> chosen{};
  /// Creates, verifies or updates the pool. Returns the member-specific keys that it chose.
  std::function<result<string_map>(const pool_request&)> make;
  std::function<status(const pool_request&)> remove;
  std::vector<std::string> programs;  ///< system programs needed to create a pool
  /// Checks the pool's source on this server without creating anything.
  std::function<status(const pool_request&)> check_source = [](const pool_request&) {
    return ok();
  };
  /// Returns what is wrong with the pool's disks, or an empty text. Unset if the driver cannot
  /// tell.
  std::function<result<std::string>(const pool_request&)> find_damage{};
  /// Periodic work, if the driver has any.
  std::function<status(const pool_request&)> maintain{};
  /// The keys of custom volumes that only this driver has.
  std::span<const config_key> volume_keys{};
};

const std::vector<pool_driver>& pool_drivers();
/// Returns the names of the drivers whose programs are installed on this server. Only these drivers
/// are offered to clients.
std::vector<std::string_view> available_pool_drivers();

}  // namespace muster::keeper
