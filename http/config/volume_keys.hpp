#pragma once
#include "http/config/keys.hpp"
#include "schemas/basic/result.hpp"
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
/// For a volume that comes from another pool: removes the keys that described its former storage.
void drop_foreign_keys(std::string_view driver, string_map& config);

}  // namespace muster::http
