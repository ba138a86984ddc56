#pragma once
#include "schemas/basic/ip_text.hpp"

#include <compare>
#include <vector>

/// IP and MAC addresses as typed values. `text()` gives the canonical form, which consists only of
/// hexadecimal digits and ".:/-", so it is safe in any command or generated file. Does no I/O.
namespace muster::net {

struct address {
  int family = 4;                        ///< the IP version: 4 or 6
  std::array<std::uint8_t, 16> bytes{};  ///< an IPv4 address uses the last four bytes
  auto operator<=>(const address&) const = default;

  /// Parses an address as inet_pton does: without leading zeros, zone, brackets or white space.
  static std::optional<address> parse(std::string_view text);
  static address v4(std::uint32_t number);
  [[nodiscard]] std::string text() const;
  [[nodiscard]] bool is_v4() const { return family == 4; }
  [[nodiscard]] unsigned bit_count() const { return is_v4() ? 32 : 128; }
  /// Returns the address `distance` after (or, if negative, before) this address.
  [[nodiscard]] address plus(std::int64_t distance) const;
};

/// All addresses from `first` to `last`, of one family.
struct range {
  address first;
  address last;
  auto operator<=>(const range&) const = default;

  /// Parses a range in one of the forms "10.1.2.3", "10.1.2.0/24" and "10.1.2.3-10.1.2.9".
  static std::optional<range> parse(std::string_view text);
  static range of(const address& one) { return {one, one}; }
  /// Formats the range as a single address or a subnet if possible, and otherwise as "FIRST-LAST".
  [[nodiscard]] std::string text() const;
  [[nodiscard]] bool contains(const address& one) const { return first <= one && one <= last; }
  [[nodiscard]] bool contains(const range& part) const {
    return first <= part.first && part.last <= last;
  }
  [[nodiscard]] bool overlaps(const range& other) const {
    return first <= other.last && other.first <= last;
  }
};

/// An address with a prefix length, such as "10.1.2.1/24". The host bits are kept.
struct prefix {
  address host;
  unsigned length = 0;
  auto operator<=>(const prefix&) const = default;

  static std::optional<prefix> parse(std::string_view text);
  /// Parses a prefix, or a single address, which becomes a prefix of full length.
  static std::optional<prefix> parse_route(std::string_view text);
  static prefix of(const address& one) { return {one, one.bit_count()}; }
  [[nodiscard]] std::string text() const;
  [[nodiscard]] range addresses() const;
  /// Returns the prefix with its host bits cleared.
  [[nodiscard]] prefix subnet() const { return {addresses().first, length}; }
  [[nodiscard]] address netmask() const;
};

struct mac_address {
  std::array<std::uint8_t, 6> bytes{};
  auto operator<=>(const mac_address&) const = default;

  /// Parses six pairs of hexadecimal digits, in either case, separated by colons.
  static std::optional<mac_address> parse(std::string_view text);
  [[nodiscard]] std::string text() const;
};

/// Returns the address that an interface derives from a /64 subnet and its MAC address.
address eui64(const prefix& subnet, const mac_address& hwaddr);

/// Sorts the ranges and joins those that overlap or touch.
std::vector<range> merged(std::vector<range> ranges);

/// Returns why no network or forward may use addresses in the range: "loopback", "multicast",
/// "link-local" and so on. Returns an empty string for ordinary unicast addresses.
std::string_view reserved_use(const range& addresses);

/// Removes the leading zeros of the numbers in an IPv4 text. Earlier releases accepted such zeros,
/// so stored values are read through this function. New values must not have them.
std::string without_leading_zeros(std::string_view text);

/// Splits a comma-separated list and removes the spaces around each item. Empty items are kept, so
/// that their parser refuses them. An empty text has no items.
std::vector<std::string_view> list_items(std::string_view text);

/// Parses a comma-separated list with `parse_item`. Returns nothing if any item is invalid.
template <class Value>
std::optional<std::vector<Value>> parse_list(
    std::string_view text, std::optional<Value> (*parse_item)(std::string_view) = Value::parse) {
  std::vector<Value> values;
  for (const auto item : list_items(text)) {
    auto value = parse_item(item);
    if (!value) return std::nullopt;
    values.push_back(*std::move(value));
  }
  return values;
}

}  // namespace muster::net
