#include "schemas/net/names.hpp"

#include <algorithm>

namespace muster::net {

namespace {

bool has_name_characters_only(std::string_view text) {
  return !text.empty() && text.front() != '-' && std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  });
}

}  // namespace

std::optional<interface_name> interface_name::parse(std::string_view text) {
  constexpr std::size_t length_max = 15;
  if (text.size() > length_max || text == "." || text == ".." || !has_name_characters_only(text))
    return std::nullopt;
  return interface_name(text);
}

std::optional<dns_name> dns_name::parse(std::string_view text) {
  constexpr std::size_t length_max = 253;
  constexpr std::size_t label_max = 63;
  if (text.ends_with('.')) text.remove_suffix(1);
  if (text.size() > length_max || !has_name_characters_only(text)) return std::nullopt;
  for (std::size_t begin = 0; begin <= text.size();) {
    const auto end = std::min(text.find('.', begin), text.size());
    if (end == begin || end - begin > label_max) return std::nullopt;
    begin = end + 1;
  }
  return dns_name(text);
}

}  // namespace muster::net
