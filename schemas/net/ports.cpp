#include "schemas/net/ports.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::net {

namespace {

result<unsigned> parse_port(const std::string& text, const char* noun, number_syntax syntax) {
  constexpr unsigned port_max = 65535;
  if (const auto port = parse_number(text, port_max, syntax)) return *port;
  const bool has_leading_zero = parse_number(text, port_max, number_syntax::lenient).has_value();
  return fail(errc::bad_request, std::string("Invalid ") + noun + " number \"" +
                                     text.substr(0, 20) + "\"" +
                                     (has_leading_zero ? ": remove the leading zeros" : ""));
}

}  // namespace

std::optional<transport> parse_transport(std::string_view text) {
  if (text == "tcp") return transport::tcp;
  if (text == "udp") return transport::udp;
  return std::nullopt;
}

std::string text_of(transport protocol) { return protocol == transport::tcp ? "tcp" : "udp"; }

std::string port_range::text() const {
  return std::to_string(first) + (first == last ? "" : "-" + std::to_string(last));
}

std::optional<unsigned> parse_number(std::string_view text, unsigned most, number_syntax syntax) {
  const auto number = units::number(text, most);
  if (!number || (syntax == number_syntax::strict && text.size() > 1 && text.front() == '0'))
    return std::nullopt;
  return static_cast<unsigned>(*number);
}

result<std::vector<port_range>> parse_ports(std::string_view text, number_syntax syntax) {
  std::vector<port_range> ports;
  for (const auto& item : units::words(text)) {
    const auto dash = std::min(item.find('-'), item.size());
    const auto first = parse_port(item.substr(0, dash), "port", syntax);
    MUSTER_TRY(first);
    if (dash == item.size()) {
      ports.push_back({*first, *first});
      continue;
    }
    const auto last = parse_port(item.substr(dash + 1), "end port", syntax);
    MUSTER_TRY(last);
    if (*first >= *last)
      return fail(errc::bad_request, "Start port " + std::to_string(*first) +
                                         " must be lower than end port " + std::to_string(*last));
    ports.push_back({*first, *last});
  }
  return ports;
}

std::uint64_t count_of(const std::vector<port_range>& ports) {
  std::uint64_t count = 0;
  for (const auto& part : ports) count += part.count();
  return count;
}

std::vector<unsigned> each_of(const std::vector<port_range>& ports) {
  std::vector<unsigned> single;
  for (const auto& part : ports)
    for (auto port = part.first; port <= part.last; ++port) single.push_back(port);
  return single;
}

std::vector<port_range> merged(std::vector<port_range> ports) {
  std::sort(ports.begin(), ports.end());
  std::vector<port_range> joined;
  for (const auto& next : ports) {
    if (!joined.empty() && next.first <= joined.back().last + 1)
      joined.back().last = std::max(joined.back().last, next.last);
    else
      joined.push_back(next);
  }
  return joined;
}

}  // namespace muster::net
