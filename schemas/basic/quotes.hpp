#pragma once
#include <string>
#include <string_view>

namespace muster {

/// Returns the text in double quotes, as errors show names and values.
inline std::string in_quotes(std::string_view text) { return "\"" + std::string(text) + "\""; }

/// Quotes the text if necessary, so that a shell reads it as one word.
inline std::string shell_word(const std::string& text) {
  constexpr const char* plain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:/";
  if (!text.empty() && text.find_first_not_of(plain) == std::string::npos) return text;
  std::string quoted = "'";
  for (const char c : text) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return quoted + "'";
}

}  // namespace muster
