#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/ports.hpp"
#include "schemas/state_view.hpp"

#include <set>

/// ACL rules as typed values, and the limits on their size. Does no I/O.
namespace muster::state {

/// The action of an ACL rule. The values are listed in order of precedence.
enum class acl_action : unsigned char { drop, reject, allow };
/// Parses the action of an ACL rule. "allow-stateless" yields `allow`.
std::optional<acl_action> parse_acl_action(std::string_view text);

/// The source or the destination of an ACL rule. A packet must match one of the listed subjects.
struct acl_subjects {
  std::vector<net::range> addresses;  ///< address ranges, with overlaps merged
  std::set<std::string> names;        ///< "$SET", "@internal", "@external" or the name of an ACL
  [[nodiscard]] bool is_any() const { return addresses.empty() && names.empty(); }
};

enum class acl_protocol : unsigned char { any, tcp, udp, icmp4, icmp6 };

struct parsed_rule {
  acl_action action = acl_action::reject;
  bool is_enabled = true;
  bool is_logged = false;
  bool is_stateless = false;
  acl_subjects source;
  acl_subjects destination;
  acl_protocol protocol = acl_protocol::any;
  std::vector<net::port_range> source_ports;  ///< merged port ranges; empty matches any port
  std::vector<net::port_range> destination_ports;
  std::optional<unsigned> icmp_type;
  std::optional<unsigned> icmp_code;
};

struct parsed_acl {
  std::vector<parsed_rule> ingress;
  std::vector<parsed_rule> egress;
  object_id id{};
};

/// Parses the rules of an ACL. Does not check that the address sets and ACLs that they name exist.
/// @errors errc::bad_request, with a message that names the invalid rule
result<parsed_acl> parse_acl(const network_acl& acl);

/// The most named subjects in one source or destination.
constexpr std::size_t rule_names_max = 64;
constexpr std::size_t acl_items_max = 16'384;  ///< the most subjects and port ranges in one ACL
/// The most subjects, port ranges and address set entries that all ACLs and address sets of one
/// restricted project may have together.
constexpr std::size_t project_acl_items_max = 65'536;

/// Checks the syntax and the size of a new or changed ACL or address set.
/// @errors errc::bad_request
status check_acl_limits(const state_view& s, const object* old, const object& next);

}  // namespace muster::state
