#pragma once
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// Parses and formats IPv4 and IPv6 addresses as they are written in configuration and rules. Does
/// no I/O.
namespace muster::ip_text {

/// An inclusive range of IP addresses. An IPv4 address is stored in the last four bytes of the
/// array.
struct span {
  int family = 4;
  std::array<std::uint8_t, 16> first{};
  std::array<std::uint8_t, 16> last{};
  [[nodiscard]] bool is_one() const { return first == last; }
  bool operator==(const span&) const = default;
};

/// Parses "10.1.2.3", "10.1.2.0/24" or "10.1.2.3-10.1.2.9". Returns nothing for other text.
std::optional<span> parse(std::string_view text);
/// Parses a single address.
std::optional<span> parse_one(std::string_view text);
/// Returns the address without its prefix length: "10.1.2.1" for "10.1.2.1/24".
std::string without_prefix_length(std::string_view text);
bool contains(const span& all, const span& part);
bool overlap(const span& a, const span& b);
/// Formats the first address of a span.
std::string text_of(const span& all);
/// Returns the address that follows the single address `one`.
span next(const span& one);
/// Returns the subnet of an address with a prefix length: "fd42::/64" for "fd42::1/64". Other text
/// is returned unchanged.
std::string range_of(const std::string& address_with_bits);
/// Returns the address that an interface with this MAC address derives from a /64 prefix.
std::string eui64(const std::string& prefix, std::string_view mac);

}  // namespace muster::ip_text
