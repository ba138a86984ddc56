#include "http/server/proxy_header.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <vector>

namespace muster::http {

namespace {

using std::string_view;
constexpr string_view text_mark = "PROXY ";
constexpr string_view binary_mark{"\r\n\r\n\0\r\nQUIT\n", 12};

std::string joined(const std::string& host, const std::string& port) {
  return (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" + port;
}

/// Parses a PROXY protocol header of version 1: "PROXY TCP4 192.0.2.1 192.0.2.9 4711 8443".
proxy_header read_text(string_view seen) {
  constexpr std::size_t line_bytes_max = 107;
  const auto end = seen.substr(0, line_bytes_max).find("\r\n");
  if (end == string_view::npos)
    return {seen.size() < line_bytes_max ? proxy_header::is::cut : proxy_header::is::none, 0, {}};
  std::vector<std::string> words;
  for (auto line = seen.substr(0, end); !line.empty();) {
    const auto blank = std::min(line.find(' '), line.size());
    words.emplace_back(line.substr(0, blank));
    line.remove_prefix(std::min(blank + 1, line.size()));
  }
  constexpr std::size_t words_with_addresses = 6;
  const bool names_client = words.size() == words_with_addresses && words[1].starts_with("TCP");
  return {proxy_header::is::whole, end + 2, names_client ? joined(words[2], words[4]) : ""};
}

unsigned number_at(string_view bytes, std::size_t at) {
  return static_cast<unsigned char>(bytes[at]) * 256U + static_cast<unsigned char>(bytes[at + 1]);
}

/// Parses a PROXY protocol header of version 2, which consists of signature, version and command,
/// address family, length and addresses.
proxy_header read_binary(string_view seen) {
  constexpr std::size_t head_bytes = 16;
  if (seen.size() < head_bytes) return {proxy_header::is::cut, 0, {}};
  const auto size = head_bytes + number_at(seen, 14);
  if (size > proxy_header_bytes_max) return {};
  if (seen.size() < size) return {proxy_header::is::cut, 0, {}};
  constexpr char for_client = 0x21;
  const int family = seen[13] == 0x11 ? AF_INET : seen[13] == 0x21 ? AF_INET6 : 0;
  const std::size_t each = family == AF_INET ? 4 : 16;
  proxy_header all{proxy_header::is::whole, size, {}};
  if (seen[12] != for_client || family == 0 || size < head_bytes + 2 * each + 4) return all;
  std::array<char, INET6_ADDRSTRLEN> host{};
  if (::inet_ntop(family, seen.data() + head_bytes, host.data(), host.size()))
    all.address = joined(host.data(), std::to_string(number_at(seen, head_bytes + 2 * each)));
  return all;
}

}  // namespace

proxy_header read_proxy_header(string_view seen) {
  for (const auto mark : {text_mark, binary_mark}) {
    const auto n = std::min(mark.size(), seen.size());
    if (n == 0 || seen.substr(0, n) != mark.substr(0, n)) continue;
    if (n < mark.size()) return {proxy_header::is::cut, 0, {}};
    return mark == text_mark ? read_text(seen) : read_binary(seen);
  }
  return {};
}

}  // namespace muster::http
