#pragma once
#include "schemas/config_key.hpp"

#include <cstdint>
#include <optional>

namespace muster {

/// The smallest limits.memory that a container starts with.
inline constexpr std::uint64_t instance_memory_bytes_min = 1U << 20;
/// The largest allowed value of application.replicas.
inline constexpr std::uint64_t application_replicas_max = 1000;

/// Returns the configuration keys of instances and profiles. The state machine reads their field
/// `in_restricted_projects`, so changing that field needs a new format level
/// (schemas/codec/levels.hpp). To validate values, use `http::instance_keys`.
std::span<const config_key> instance_key_table();

/// Returns the documented volatile.* keys of instances. The server writes these keys, so they are
/// not listed among the keys that users set.
std::span<const config_key> instance_state_keys();

/// Returns the hard limit in a value of limits.kernel.*: "unlimited", "N" or "SOFT:HARD". Returns
/// nothing if the value is invalid.
std::optional<std::uint64_t> hard_process_limit(std::string_view v);

}  // namespace muster
