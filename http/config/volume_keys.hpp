#pragma once
#include "http/config/keys.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/expanded.hpp"
#include "schemas/records.hpp"

namespace muster::http {

/// Returns the key table of custom volumes.
const key_table& volume_keys();

/// Validates a volume's configuration, except the keys of storage drivers.
/// @param before the previous configuration; keys whose values are unchanged are not checked again
/// @errors errc::bad_request
status check_volume_config(const string_map& config, const string_map& before = {});

/// Validates the keys of storage drivers, for a volume in a pool of `driver`.
status check_driver_keys(std::string_view driver, const string_map& config,
                         const string_map& before = {});
/// Validates the complete configuration of a volume in a pool of `driver`, including combinations
/// of keys.
/// @param before null for a new volume
status check_volume_in_pool(std::string_view driver, const string_map& config,
                            const string_map* before = nullptr);
/// Returns whether the key belongs to a storage driver of muster or Incus.
bool is_driver_key(std::string_view key);
/// Gives the root volume of a new instance the `initial.*` keys of its disk device, and the pool's
/// defaults.
status apply_initial_keys(const state_view& s, instance& i);
/// For a volume that comes from another pool: removes the keys that described its former storage.
void drop_foreign_keys(std::string_view driver, string_map& config);

}  // namespace muster::http
