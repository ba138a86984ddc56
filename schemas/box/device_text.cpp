#include "schemas/box/device_text.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>
#include <charconv>
#include <sstream>

namespace muster::instances::device_text {

namespace {

constexpr std::array<std::string_view, 5> propagation_names{"", "private", "shared", "slave",
                                                            "unbindable"};
static_assert(propagation_names.size() == static_cast<std::size_t>(propagation_kind::last) + 1);

}  // namespace

std::optional<unsigned> parse_id(std::string_view text) {
  if (text.empty()) return std::nullopt;
  return static_cast<unsigned>(units::number(text, UINT32_MAX).value_or(UINT32_MAX));
}

std::string format_id(std::optional<unsigned> id) { return id ? std::to_string(*id) : ""; }

std::optional<unsigned> parse_mode(std::string_view text) {
  if (text.empty()) return std::nullopt;
  unsigned mode = 0;
  std::from_chars(text.data(), text.data() + text.size(), mode, 8);
  return mode;
}

std::string format_mode(std::optional<unsigned> mode) {
  std::ostringstream text;
  if (mode) text << '0' << std::oct << *mode;
  return text.str();
}

std::optional<device_node> parse_node(const std::string& text) {
  if (text.empty()) return std::nullopt;
  std::istringstream words(text);
  const auto next = [&] {
    std::string word;
    words >> word;
    return word;
  };
  device_node node;
  node.is_block = next() == "b";
  node.major_number = net::parse_number(next(), INT32_MAX, net::number_syntax::lenient);
  node.minor_number = net::parse_number(next(), INT32_MAX, net::number_syntax::lenient);
  node.mode = parse_mode(next()).value_or(0);
  node.uid = parse_id(next()).value_or(0);
  node.gid = parse_id(next()).value_or(0);
  return node;
}

std::string format_node(const std::optional<device_node>& node) {
  if (!node) return {};
  const auto number = [](std::optional<unsigned> n) { return n ? std::to_string(*n) : "-1"; };
  return (node->is_block ? "b " : "c ") + number(node->major_number) + " " +
         number(node->minor_number) + " " + format_mode(node->mode) + " " + format_id(node->uid) +
         " " + format_id(node->gid);
}

mount_propagation parse_propagation(std::string_view text) {
  const bool is_recursive = text.starts_with('r');
  const auto at = std::ranges::find(propagation_names, text.substr(is_recursive ? 1 : 0));
  if (at == propagation_names.end()) return {};
  return {static_cast<propagation_kind>(at - propagation_names.begin()), is_recursive};
}

std::string format_propagation(mount_propagation propagation) {
  return (propagation.is_recursive ? "r" : "") +
         std::string(propagation_names.at(static_cast<std::size_t>(propagation.kind)));
}

bool binds_inside(std::string_view bind) {
  return bind == "instance" || bind == "guest" || bind == "container";
}

}  // namespace muster::instances::device_text
