#pragma once
#include <string>
#include <string_view>

/// Carries the debug lines of muster-box to the log of musterd, as marked lines on standard error.
namespace muster::host {

/// The last argument of a helper whose debug lines musterd wants.
inline constexpr std::string_view helper_debug_flag = "--debug";

/// Makes this process write its log lines to standard error. Its children write none, because their
/// standard error may belong to an instance or a client.
void log_to_standard_error();

/// Logs the marked lines in a helper's standard error.
/// @returns the remaining text
[[nodiscard]] std::string log_helper_lines(std::string_view command, std::string_view errors);

}  // namespace muster::host
