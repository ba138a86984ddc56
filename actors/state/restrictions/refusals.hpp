#pragma once
#include "actors/state/restrictions/counted_objects.hpp"

/// Decides which keys and devices a restricted project may use.
namespace muster::state {

/// Returns the value of a `restricted.*` key, or `otherwise` if the key is unset.
std::string restriction(const project& p, const std::string& key, const char* otherwise);

/// Returns why the instance or profile may not have the value; empty if it may.
std::string refused_key(const project& p, const member_of_project& of, const std::string& key,
                        const std::string& value, std::uint32_t level);

/// Returns why the project may not have the device; empty if it may.
std::string refused_device(const state_view& s, const project& p, const string_map& device,
                           std::uint32_t level);

/// Returns whether all host IDs of a `raw.idmap` are in `restricted.idmap.uid` and
/// `restricted.idmap.gid`.
bool maps_only_delegated_ids(const project& p, const std::string& raw_idmap);

}  // namespace muster::state
