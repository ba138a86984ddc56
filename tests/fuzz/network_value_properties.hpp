#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/names.hpp"
#include "schemas/net/ports.hpp"
#include "schemas/net/zone_name.hpp"

#include <algorithm>

/// Properties that the parsers of schemas/net must satisfy for any text. Shared by the fuzz target
/// and the seeded property tests.
namespace muster::fuzz {

inline bool has_only(std::string_view text, std::string_view punctuation) {
  return std::all_of(text.begin(), text.end(), [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           punctuation.find(c) != std::string_view::npos;
  });
}

/// Checks that a text which `Value::parse` accepts has no metacharacters, and that its canonical
/// form parses to the same value.
template <class Value>
bool round_trips(std::string_view text, std::string_view punctuation) {
  const auto value = Value::parse(text);
  return !value || (has_only(text, punctuation) && has_only(value->text(), punctuation) &&
                    Value::parse(value->text()) == value);
}

/// Checks that the parsers of addresses, prefixes and ranges agree on any text that several of them
/// accept.
inline bool address_parsers_agree(std::string_view text) {
  const auto range = net::range::parse(text);
  const auto prefix = net::prefix::parse_route(text);
  if (range && (range->last < range->first || range->first.family != range->last.family))
    return false;
  if (!prefix) return !range || text.find('-') != std::string_view::npos;
  return range == prefix->addresses() && range->contains(prefix->host);
}

inline bool ports_round_trip(std::string_view text) {
  constexpr unsigned port_max = 65535;
  const auto strict = net::parse_ports(text);
  const auto lenient = net::parse_ports(text, net::number_syntax::lenient);
  if (!lenient) return !strict;
  std::string canonical;
  for (const auto& part : *lenient) {
    if (part.last < part.first || part.last > port_max) return false;
    canonical += (canonical.empty() ? "" : ",") + part.text();
  }
  const auto again = net::parse_ports(canonical);
  return again && *again == *lenient && (!strict || *strict == *lenient);
}

/// Checks that merging the ranges in the text keeps each range covered, and yields sorted ranges
/// that do not overlap.
inline bool ranges_merge(std::string_view text) {
  const auto ranges = net::parse_list<net::range>(text).value_or(std::vector<net::range>{});
  const auto joined = net::merged(ranges);
  for (std::size_t i = 1; i < joined.size(); ++i)
    if (joined[i].first <= joined[i - 1].last) return false;
  return std::ranges::all_of(ranges, [&](const net::range& part) {
    return std::ranges::any_of(joined, [&](const net::range& whole) {
      return whole.first.family == whole.last.family && whole.contains(part);
    });
  });
}

/// Returns the name of the first property that the text violates; empty if all hold.
inline std::string_view violated_property(std::string_view text) {
  if (!round_trips<net::address>(text, ".:")) return "address";
  if (!round_trips<net::prefix>(text, ".:/")) return "prefix";
  if (!round_trips<net::range>(text, ".:/-")) return "range";
  if (!round_trips<net::mac_address>(text, ":")) return "MAC address";
  if (!round_trips<net::interface_name>(text, "._-")) return "interface name";
  if (!round_trips<net::dns_name>(text, "._-")) return "DNS name";
  if (!round_trips<net::zone_name>(text, "._-/*")) return "zone name";
  if (!address_parsers_agree(text)) return "agreement of the address parsers";
  if (!ports_round_trip(text)) return "ports";
  if (!ranges_merge(text)) return "merging";
  if (const auto prefix = net::prefix::parse_route(text);
      prefix && net::prefix::parse_route(net::without_leading_zeros(text)) != prefix)
    return "leading zeros";
  return {};
}

}  // namespace muster::fuzz
