#pragma once
#include "schemas/basic/result.hpp"

#include <compare>
#include <optional>
#include <vector>

/// Transport protocols and port lists in the syntax of ACLs, forwards and load balancers. Does no
/// I/O.
namespace muster::net {

enum class transport : unsigned char { tcp, udp };
std::optional<transport> parse_transport(std::string_view text);
std::string text_of(transport protocol);

struct port_range {
  unsigned first = 0;
  unsigned last = 0;
  auto operator<=>(const port_range&) const = default;
  [[nodiscard]] unsigned count() const { return last - first + 1; }
  [[nodiscard]] bool contains(unsigned port) const { return first <= port && port <= last; }
  /// Formats the range as "80" or "80-90".
  [[nodiscard]] std::string text() const;
};

/// How numbers with leading zeros are parsed: `lenient` reads them as decimal, and `strict` refuses
/// them. Earlier releases accepted leading zeros, which nftables reads as octal.
enum class number_syntax : unsigned char { strict, lenient };

/// Parses a decimal number. Returns nothing if it is malformed or greater than `most`.
std::optional<unsigned> parse_number(std::string_view text, unsigned most,
                                     number_syntax syntax = number_syntax::strict);
/// Parses a port list such as "80,90-100".
/// @errors errc::bad_request, with the same messages as Incus
result<std::vector<port_range>> parse_ports(std::string_view text,
                                            number_syntax syntax = number_syntax::strict);
/// Returns the number of ports in the list. A port that occurs twice counts twice.
std::uint64_t count_of(const std::vector<port_range>& ports);
/// Expands the ranges to single ports. The result may be large, so check `count_of` first.
std::vector<unsigned> each_of(const std::vector<port_range>& ports);
/// Sorts the ranges and joins those that overlap or touch.
std::vector<port_range> merged(std::vector<port_range> ports);

}  // namespace muster::net
