#pragma once
#include "http/config/keys.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

namespace muster::http {

std::vector<config_key> nic_keys();

/// Validates the combination of a NIC's keys, each of which has a valid value.
/// @errors errc::bad_request
status check_nic(const string_map& device);

}  // namespace muster::http
