#include "schemas/relations/mac_patterns.hpp"

#include "schemas/basic/text_rules.hpp"
#include "schemas/relations/identities.hpp"

namespace muster {

namespace {

// A UUID with a pattern is RRRRRRRR-RRRR-8WWW-bace-PPPPPPPPPPPP. The bits W mark the wildcards
// among the digits P.
constexpr std::string_view pattern_digits = "0123456789abcdef";
constexpr std::string_view pattern_marker = "-bace-";
constexpr std::size_t wildcards_at = 15;
constexpr std::size_t marker_at = 18;
constexpr std::size_t pattern_at = 24;
constexpr std::size_t mac_digits = 12;

std::string default_mac_pattern() { return std::string(generated_mac_prefix) + "xx:xx:xx"; }

}  // namespace

bool is_mac_pattern(std::string_view text) {
  const auto pattern = text_rules::lower(std::string(text));
  if (pattern.size() != default_mac_pattern().size() || pattern.find('x') == pattern.npos)
    return false;
  for (std::size_t n = 0; n < pattern.size(); ++n)
    if (n % 3 == 2 ? pattern[n] != ':'
                   : pattern[n] != 'x' && pattern_digits.find(pattern[n]) == text.npos)
      return false;
  return pattern[1] == 'x' || pattern_digits.find(pattern[1]) % 2 == 0;
}

std::string mac_pattern_for(const state_view& s, project_id in) {
  for (const auto& config : {s.row<project>({}, {in.value}).value_or(project{}).config,
                             s.only<server_config>().value_or(server_config{}).config})
    if (const auto pattern = value_in(config, "network.hwaddr_pattern"); is_mac_pattern(pattern))
      return text_rules::lower(pattern);
  return default_mac_pattern();
}

std::string mac_pattern_in(const std::string& uuid) {
  auto pattern = default_mac_pattern();
  // The other UUIDs of muster end in zeros, and those of Incus have version 4.
  if (uuid.size() != pattern_at + mac_digits ||
      uuid.compare(marker_at, pattern_marker.size(), pattern_marker) != 0 ||
      uuid[wildcards_at - 1] != '8' || uuid.ends_with("000000000000"))
    return pattern;
  for (std::size_t n = 0; n < mac_digits; ++n)
    pattern[n + n / 2] = (pattern_digits.find(uuid[wildcards_at + n / 4]) >> (n % 4) & 1) != 0
                             ? 'x'
                             : uuid[pattern_at + n];
  return is_mac_pattern(pattern) ? pattern : default_mac_pattern();
}

std::string with_mac_pattern(const state_view& s, project_id in, std::string random_uuid) {
  auto pattern = mac_pattern_for(s, in);
  if (pattern == default_mac_pattern()) return random_uuid;
  std::erase(pattern, ':');
  std::size_t wildcards[3]{};
  for (std::size_t n = 0; n < mac_digits; ++n)
    if (pattern[n] == 'x') wildcards[n / 4] |= 1U << (n % 4);
  std::ranges::replace(pattern, 'x', 'f');
  random_uuid.resize(wildcards_at);
  random_uuid.back() = '8';
  for (const auto bits : wildcards) random_uuid += pattern_digits[bits];
  return random_uuid.append(pattern_marker).append(pattern);
}

std::string fill_mac_pattern(std::string pattern, std::string_view digits) {
  std::size_t used = 0;
  for (auto& one : pattern)
    if (one == 'x') one = digits.at(used++);
  pattern[1] = pattern_digits[pattern_digits.find(pattern[1]) & 0xe];  // unicast
  return pattern;
}

}  // namespace muster
