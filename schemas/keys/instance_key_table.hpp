#pragma once
#include "schemas/config_key.hpp"

#include <cstdint>
#include <optional>

namespace muster {

/// The smallest limits.memory that a container starts with.
inline constexpr std::uint64_t instance_memory_bytes_min = 1U << 20;
/// The largest application.replicas.
inline constexpr std::uint64_t application_replicas_max = 1000;

/// Returns the keys of instances and profiles. Apply reads the column `in_restricted_projects`, so
/// a change of that column needs a level. To check values, use `http::instance_keys`.
std::span<const config_key> instance_key_table();

/// Returns the volatile.* keys whose meaning is declared. The server writes them, so they are not
/// listed among the keys that users set.
std::span<const config_key> instance_state_keys();

/// Returns the hard limit in a value of limits.kernel.*: "unlimited", "N" or "SOFT:HARD". Returns
/// nothing if the value is invalid.
std::optional<std::uint64_t> hard_process_limit(std::string_view v);

}  // namespace muster
