#include "schemas/net/zone_name.hpp"

#include <algorithm>

namespace muster::net {

namespace {

bool is_zone_label(std::string_view label) {
  constexpr std::size_t length_max = 63;
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '/';
  };
  return !label.empty() && label.size() <= length_max &&
         std::all_of(label.begin(), label.end(), is_allowed);
}

}  // namespace

std::optional<zone_name> zone_name::parse(std::string_view text) {
  constexpr std::size_t length_max = 253;
  if (text.ends_with('.')) text.remove_suffix(1);
  if (text.size() > length_max) return std::nullopt;
  for (std::size_t at = text.starts_with("*.") ? 2 : 0; at <= text.size();) {
    const auto dot = std::min(text.find('.', at), text.size());
    if (!is_zone_label(text.substr(at, dot - at))) return std::nullopt;
    at = dot + 1;
  }
  return zone_name(text);
}

std::optional<zone_name> zone_name::child(std::string_view labels) const {
  return parse(std::string(labels) + "." + text_);
}

}  // namespace muster::net
