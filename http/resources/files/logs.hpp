#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Returns the end of a log that liblxc wrote for a local instance, or nothing if it never ran.
std::optional<std::string> log_of(api& a, const instance& i, const std::string& file);
/// Truncates the log file.
void clear_log(api& a, const instance& i, const std::string& file);

/// The file names of the console log and of its predecessor. The log is rotated when it is full.
constexpr const char* console_log = "console.log";
constexpr const char* console_log_before = "console.log.1";

}  // namespace muster::http
