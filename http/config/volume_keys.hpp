#pragma once
#include "http/config/keys.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

namespace muster::http {

/// Returns the key table of custom volumes.
const key_table& volume_keys();

/// Validates a volume's configuration.
/// @param before the previous configuration; keys whose values are unchanged are not checked again
/// @errors errc::bad_request
status check_volume_config(const string_map& config, const string_map& before = {});

}  // namespace muster::http
