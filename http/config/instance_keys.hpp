#pragma once
#include "http/config/keys.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

namespace muster::http {

/// Of instances and profiles.
const std::vector<config_key>& instance_keys();

/// Config of an instance or profile. @errors errc::bad_request, names the key.
status check_instance_config(const string_map& config);
/// Returns whether JSON text may contain the key `raw.lxc`, whose check waits for a child process.
bool may_set_raw_lxc(std::string_view json);
/// Of an instance itself: profiles serve both kinds. @errors errc::bad_request, names the key.
status check_keys_of_kind(const string_map& config, bool of_machine);
/// Keys whose change takes effect at the next start of an instance that runs.
std::vector<std::string> keys_that_wait(const string_map& before, const string_map& after);

/// Refuses the keys that members below `levels::sixth` would ignore.
/// @errors errc::unavailable
status check_known_to_earlier_releases(const string_map& config);

}  // namespace muster::http
