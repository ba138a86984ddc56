#include "schemas/basic/architectures.hpp"

#include <algorithm>
#include <array>

namespace muster::architectures {

namespace {

using name_pair = std::pair<std::string_view, std::string_view>;

/// Pairs of a host architecture and a 32-bit architecture (personality) that such a host may also
/// run.
constexpr std::array<name_pair, 5> personalities{{{"x86_64", "i686"},
                                                  {"aarch64", "armv7l"},
                                                  {"aarch64", "armv8l"},
                                                  {"ppc64", "ppc"},
                                                  {"armv7l", "armv6l"}}};

constexpr std::array<name_pair, 6> kernel_names{{{"amd64", "x86_64"},
                                                 {"arm64", "aarch64"},
                                                 {"i386", "i686"},
                                                 {"armhf", "armv7l"},
                                                 {"armel", "armv6l"},
                                                 {"ppc64el", "ppc64le"}}};

}  // namespace

std::string debian_name(std::string_view name) {
  const auto* found = std::ranges::find(kernel_names, name, &name_pair::second);
  return std::string(found == kernel_names.end() ? name : found->first);
}

std::string kernel_name(std::string_view name) {
  const auto* found = std::ranges::find(kernel_names, name, &name_pair::first);
  return std::string(found == kernel_names.end() ? name : found->second);
}

std::vector<std::string> personalities_of(std::string_view host) {
  std::vector<std::string> all;
  for (const auto& [native, personality] : personalities)
    if (native == host) all.emplace_back(personality);
  return all;
}

bool is_personality(std::string_view name) {
  return std::ranges::find(personalities, name, &name_pair::second) != personalities.end();
}

bool can_run(std::string_view host, std::string_view wanted) {
  return wanted.empty() || host == wanted ||
         std::ranges::find(personalities, name_pair{host, wanted}) != personalities.end();
}

}  // namespace muster::architectures
