#pragma once
#include "schemas/tables.hpp"

#include <optional>

namespace muster::fence {

inline constexpr const char* watchdog_device_key = "cluster.healing_watchdog";

/// Returns the number by which `watchdog_fields` names the device at this path; nothing for any
/// other path.
std::optional<std::uint64_t> parse_watchdog_device(std::string_view path);
std::uint64_t watchdog_timeout_s(const string_map& own_config);
/// Explains the errno with which the guard has failed to arm the device.
std::string describe_watchdog_error(const std::string& path, int error);

}  // namespace muster::fence
