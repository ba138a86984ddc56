#pragma once
#include <string>
#include <string_view>

namespace muster {

/// Returns the text in double quotes, as errors show names and values.
inline std::string in_quotes(std::string_view text) { return "\"" + std::string(text) + "\""; }

}  // namespace muster
