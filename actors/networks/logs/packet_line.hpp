#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// Parses and formats the packets that ACL rules with the state "logged" report. Does no I/O.
namespace muster::networks {

struct logged_packet {
  std::string acl;  ///< id of the ACL; "-" if no rule matched
  std::string action;
  std::string protocol;  ///< icmp4, icmp6, tcp, udp, or a number
  std::string source;
  std::string destination;
  std::string first;   ///< source port, or ICMP type
  std::string second;  ///< destination port, or ICMP code
};

/// Parses a logged packet.
/// @param prefix the rule's log prefix, such as "12 ingress 0 allow "
/// @param packet the packet, starting at its IP header
std::optional<logged_packet> parse_logged(std::string_view prefix, std::string_view packet);
/// Formats the packet for clients, as a JSON object whose values are all strings.
/// @param time such as "2026-12-23T21:38:49Z"
std::string line_of(const logged_packet& p, const std::string& time);

}  // namespace muster::networks
