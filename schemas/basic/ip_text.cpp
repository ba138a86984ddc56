#include "schemas/basic/ip_text.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <cstdlib>

namespace muster::ip_text {

namespace {

constexpr std::size_t v4_at = 12;  ///< offset of an IPv4 address in the 16-byte array

}  // namespace

std::optional<span> parse_one(std::string_view text) {
  if (text.find('\0') != std::string_view::npos) return std::nullopt;
  span s;
  s.family = text.find(':') == std::string_view::npos ? 4 : 6;
  const std::string one(text);
  auto* to = s.first.data() + (s.family == 4 ? v4_at : 0);
  if (::inet_pton(s.family == 4 ? AF_INET : AF_INET6, one.c_str(), to) != 1) return std::nullopt;
  s.last = s.first;
  return s;
}

std::optional<span> parse(std::string_view text) {
  if (const auto dash = text.find('-'); dash != text.npos) {
    auto s = parse_one(text.substr(0, dash));
    const auto end = parse_one(text.substr(dash + 1));
    if (!s || !end || s->family != end->family || end->first < s->first) return std::nullopt;
    s->last = end->last;
    return s;
  }
  const auto slash = std::min(text.find('/'), text.size());
  auto s = parse_one(text.substr(0, slash));
  if (!s || slash == text.size()) return s;
  const auto bits = units::number(text.substr(slash + 1), s->family == 4 ? 32 : 128);
  if (!bits) return std::nullopt;
  const auto fixed = *bits + (s->family == 4 ? 8 * v4_at : 0);
  for (std::size_t i = 0; i < 128; ++i) {
    if (i < fixed) continue;
    const auto bit = static_cast<std::uint8_t>(0x80 >> i % 8);
    s->first[i / 8] = static_cast<std::uint8_t>(s->first[i / 8] & ~bit);
    s->last[i / 8] = static_cast<std::uint8_t>(s->last[i / 8] | bit);
  }
  return s;
}

std::string without_prefix_length(std::string_view text) {
  return std::string(text.substr(0, text.find('/')));
}

bool contains(const span& all, const span& part) {
  return all.family == part.family && all.first <= part.first && part.last <= all.last;
}

bool overlap(const span& a, const span& b) {
  return a.family == b.family && a.first <= b.last && b.first <= a.last;
}

std::string text_of(const span& all) {
  char text[INET6_ADDRSTRLEN] = "";
  ::inet_ntop(all.family == 4 ? AF_INET : AF_INET6,
              all.first.data() + (all.family == 4 ? v4_at : 0), text, sizeof text);
  return text;
}

span next(const span& one) {
  auto n = one;
  for (std::size_t i = n.first.size(); i-- > 0;)
    if (++n.first[i] != 0) break;
  n.last = n.first;
  return n;
}

std::string range_of(const std::string& address_with_bits) {
  const auto s = parse(address_with_bits);
  const auto slash = address_with_bits.find('/');
  return s && slash != std::string::npos ? text_of(*s) + address_with_bits.substr(slash)
                                         : address_with_bits;
}

std::string eui64(const std::string& prefix, std::string_view mac) {
  auto s = parse_one(without_prefix_length(prefix));
  constexpr std::size_t mac_size = 17;
  if (!s || s->family != 6 || mac.size() != mac_size) return {};
  std::array<std::uint8_t, 6> own{};
  for (std::size_t i = 0; i < own.size(); ++i)
    own[i] = static_cast<std::uint8_t>(
        std::strtoul(std::string(mac.substr(3 * i, 2)).c_str(), nullptr, 16));
  // The universal/local bit of a MAC address, which EUI-64 inverts.
  constexpr std::uint8_t universal_local_bit = 2;
  const std::array<std::uint8_t, 8> half{static_cast<std::uint8_t>(own[0] ^ universal_local_bit),
                                         own[1],
                                         own[2],
                                         0xff,
                                         0xfe,
                                         own[3],
                                         own[4],
                                         own[5]};
  std::copy(half.begin(), half.end(), s->first.begin() + 8);
  return text_of(*s);
}

}  // namespace muster::ip_text
