#include "schemas/net/address.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>
#include <charconv>

namespace muster::net {

namespace {

constexpr unsigned all_bits = 128;

/// Returns the address with every bit after the first `length` set or cleared.
address with_host_bits(address value, unsigned length, bool is_set) {
  for (auto bit = all_bits - value.bit_count() + length; bit < all_bits; ++bit) {
    const auto mask = static_cast<std::uint8_t>(0x80U >> bit % 8);
    auto& byte = value.bytes[bit / 8];
    byte = static_cast<std::uint8_t>(is_set ? byte | mask : byte & ~mask);
  }
  return value;
}

/// Returns the number of leading bits that two addresses of one family have in common.
unsigned common_length(const address& a, const address& b) {
  unsigned length = 0;
  for (auto bit = all_bits - a.bit_count(); bit < all_bits; ++bit, ++length)
    if (((a.bytes[bit / 8] ^ b.bytes[bit / 8]) & (0x80 >> bit % 8)) != 0) break;
  return length;
}

bool is_decimal_digit(char c) { return c >= '0' && c <= '9'; }

}  // namespace

std::optional<address> address::parse(std::string_view text) {
  const auto parsed = ip_text::parse_one(text);
  if (!parsed) return std::nullopt;
  return address{parsed->family, parsed->first};
}

address address::v4(std::uint32_t number) { return address{}.plus(number); }

std::string address::text() const { return ip_text::text_of({family, bytes, bytes}); }

address address::plus(std::int64_t distance) const {
  auto sum = *this;
  for (std::size_t i = bytes.size(); i-- > (all_bits - bit_count()) / 8;) {
    const auto digit = sum.bytes[i] + (distance & 0xff);
    sum.bytes[i] = static_cast<std::uint8_t>(digit);
    distance = (distance >> 8) + (digit >> 8);
  }
  return sum;
}

std::optional<range> range::parse(std::string_view text) {
  const auto parsed = ip_text::parse(text);
  if (!parsed) return std::nullopt;
  return range{{parsed->family, parsed->first}, {parsed->family, parsed->last}};
}

std::string range::text() const {
  if (first == last) return first.text();
  const prefix whole{first, common_length(first, last)};
  return whole.addresses() == *this ? whole.text() : first.text() + "-" + last.text();
}

std::optional<prefix> prefix::parse(std::string_view text) {
  const auto slash = text.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  const auto host = address::parse(text.substr(0, slash));
  const auto length = units::number(text.substr(slash + 1), host ? host->bit_count() : 0);
  if (!host || !length) return std::nullopt;
  return prefix{*host, static_cast<unsigned>(*length)};
}

std::optional<prefix> prefix::parse_route(std::string_view text) {
  const auto one = address::parse(text);
  return one ? of(*one) : parse(text);
}

std::string prefix::text() const { return host.text() + "/" + std::to_string(length); }

range prefix::addresses() const {
  return {with_host_bits(host, length, false), with_host_bits(host, length, true)};
}

address prefix::netmask() const {
  return with_host_bits(with_host_bits(host, 0, true), length, false);
}

std::optional<mac_address> mac_address::parse(std::string_view text) {
  mac_address value;
  if (text.size() != 3 * value.bytes.size() - 1) return std::nullopt;
  for (std::size_t i = 0; i < value.bytes.size(); ++i) {
    const char* pair = text.data() + 3 * i;
    if (std::from_chars(pair, pair + 2, value.bytes[i], 16).ptr != pair + 2) return std::nullopt;
    if (i > 0 && text[3 * i - 1] != ':') return std::nullopt;
  }
  return value;
}

std::string mac_address::text() const {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (const std::size_t byte : bytes) {
    if (!text.empty()) text += ':';
    text += {digits[byte >> 4], digits[byte & 15]};
  }
  return text;
}

address eui64(const prefix& subnet, const mac_address& hwaddr) {
  return address::parse(ip_text::eui64(subnet.text(), hwaddr.text())).value_or(subnet.host);
}

std::vector<range> merged(std::vector<range> ranges) {
  std::sort(ranges.begin(), ranges.end());
  std::vector<range> joined;
  for (const auto& next : ranges) {
    auto* last = joined.empty() ? nullptr : &joined.back();
    if (last && (next.first <= last->last || next.first == last->last.plus(1)))
      last->last = std::max(last->last, next.last);
    else
      joined.push_back(next);
  }
  return joined;
}

std::string_view reserved_use(const range& addresses) {
  static const std::pair<range, std::string_view> reserved[]{
      {*range::parse("0.0.0.0/8"), "unspecified"},
      {*range::parse("127.0.0.0/8"), "loopback"},
      {*range::parse("169.254.0.0/16"), "link-local"},
      {*range::parse("224.0.0.0/4"), "multicast"},
      {*range::parse("255.255.255.255"), "broadcast"},
      {*range::parse("::"), "unspecified"},
      {*range::parse("::1"), "loopback"},
      {*range::parse("::ffff:0:0/96"), "IPv4-mapped"},
      {*range::parse("fd6d:7573::/48"), "muster's internal"},
      {*range::parse("fe80::/10"), "link-local"},
      {*range::parse("ff00::/8"), "multicast"}};
  for (const auto& [block, use] : reserved)
    if (block.overlaps(addresses)) return use;
  return {};
}

std::string without_leading_zeros(std::string_view text) {
  if (text.find(':') != std::string_view::npos) return std::string(text);
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool begins_number = plain.empty() || !is_decimal_digit(plain.back());
    if (text[i] != '0' || !begins_number || i + 1 == text.size() || !is_decimal_digit(text[i + 1]))
      plain += text[i];
  }
  return plain;
}

std::vector<std::string_view> list_items(std::string_view text) {
  std::vector<std::string_view> items;
  for (std::size_t begin = 0; !text.empty() && begin <= text.size();) {
    const auto end = std::min(text.find(',', begin), text.size());
    auto item = text.substr(begin, end - begin);
    while (item.starts_with(' ')) item.remove_prefix(1);
    while (item.ends_with(' ')) item.remove_suffix(1);
    items.push_back(item);
    begin = end + 1;
  }
  return items;
}

}  // namespace muster::net
