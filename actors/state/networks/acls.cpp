#include "actors/state/networks/acls.hpp"

#include "actors/state/networks/peers.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/ports.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <set>

namespace muster::state {

namespace {

failure acl_failure(std::string text) { return fail(errc::bad_request, std::move(text)); }

constexpr std::size_t rules_max = 1000;      ///< rules of one ACL in each direction
constexpr std::size_t addresses_max = 4096;  ///< entries of one address set
constexpr unsigned range_max = 256;          ///< addresses in one range of an address set

/// Checks the name of an ACL or address set. It must be like a host name, since it appears in files
/// and log lines, and must not begin with a character that has a meaning in rules.
status check_rule_name(std::string_view name) {
  if (!name.empty() && std::string_view("@%#$").find(name[0]) != std::string_view::npos)
    return acl_failure("Name cannot start with reserved character " + in_quotes(name.substr(0, 1)));
  if (name.empty() || name.size() > 63) return acl_failure("Name must be 1-63 characters long");
  if (name.find_first_not_of("0123456789") == std::string_view::npos)
    return acl_failure("Name cannot be a number");
  if (!std::all_of(name.begin(), name.end(), [](char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
               c == '-';
      }))
    return acl_failure("Name can only contain alphanumeric and hyphen characters");
  if (name.front() == '-') return acl_failure("Name must not start with \"-\" character");
  if (name.back() == '-') return acl_failure("Name must not end with \"-\" character");
  return ok();
}

status check_user_config(const string_map& config) {
  for (const auto& [key, value] : config)
    if (!key.starts_with("user.")) return acl_failure("Invalid config option " + in_quotes(key));
  return ok();
}

struct rule_check {
  const state_view& s;
  const network_acl& acl;
  bool is_ingress;

  /// Validates a list of subjects, and returns the IP families of its addresses; empty if the list
  /// has no addresses.
  [[nodiscard]] result<std::set<int>> subjects(const char* field, const std::string& text,
                                               bool may_name) const {
    std::set<int> families;
    for (const auto& one : units::words(text)) {
      if (const auto at = ip_text::parse(one)) {
        families.insert(at->family);
      } else if (one.starts_with('$')) {
        if (!s.find(table::address_set, acl.head.project, one.substr(1)))
          return acl_failure("Failed getting network address set " + in_quotes(one.substr(1)) +
                             " for subject validation");
      } else if (!may_name && is_name(one)) {
        return acl_failure("Named subjects not allowed in " + in_quotes(field) + " for " +
                           in_quotes(is_ingress ? "ingress" : "egress") + " rules");
      } else if (!is_name(one)) {
        return acl_failure("Invalid subject " + in_quotes(one));
      }
    }
    return families;
  }

  /// Returns whether a source or destination of a rule is "@internal", "@external" or the name of
  /// an ACL, or names a peer as "@NETWORK/PEER".
  [[nodiscard]] bool is_name(const std::string& one) const {
    if (one.starts_with('@') || one.starts_with('#'))
      return one.substr(1) == "internal" || one.substr(1) == "external" ||
             peer_of_subject(s, acl.head.project, one);
    return one == acl.name || s.find(table::network_acl, acl.head.project, one);
  }

  [[nodiscard]] static status check_families(const acl_rule& r, const std::set<int>& source,
                                             const std::set<int>& destination) {
    const auto has_none_of = [](const std::set<int>& a, const std::set<int>& b) {
      return !a.empty() && !b.empty() &&
             std::none_of(a.begin(), a.end(), [&](int one) { return b.contains(one); });
    };
    if (has_none_of(source, destination))
      return acl_failure("Conflicting IP family types used for Source and Destination");
    for (const auto& [protocol, family] : {std::pair{"icmp4", 6}, {"icmp6", 4}}) {
      if (r.protocol != protocol) continue;
      const auto bad = [&, name = protocol, other = family](const char* what) {
        return acl_failure("Cannot use IPv" + std::to_string(other) + " " + what +
                           " addresses with " + in_quotes(name) + " protocol");
      };
      if (source.contains(family)) return bad("source");
      if (destination.contains(family)) return bad("destination");
    }
    return ok();
  }

  [[nodiscard]] static status check_port(const acl_rule& r, const char* name,
                                         const std::string& value) {
    if (value.empty()) return ok();
    if (r.protocol.empty())
      return acl_failure(std::string(name) + " cannot be used without specifying protocol");
    if (r.protocol.starts_with("icmp"))
      return acl_failure(std::string(name) + " cannot be used with " + in_quotes(r.protocol) +
                         " protocol");
    const auto ports = net::parse_ports(value, net::number_syntax::lenient);
    return ports
               ? ok()
               : status(acl_failure("Invalid " + std::string(name) + ": " + ports.error().detail));
  }

  [[nodiscard]] static status check_icmp(const acl_rule& r, const char* name,
                                         const std::string& value) {
    if (value.empty()) return ok();
    if (r.protocol.empty())
      return acl_failure(std::string(name) + " cannot be used without specifying protocol");
    if (!r.protocol.starts_with("icmp"))
      return acl_failure(std::string(name) + " cannot be used with non-ICMP protocol");
    if (!units::number(value, 255))
      return acl_failure("Invalid " + std::string(name) + ": must be a number from 0 to 255");
    return ok();
  }

  [[nodiscard]] status operator()(const acl_rule& r) const {
    const auto is_in = [](const std::string& value, std::initializer_list<std::string_view> all) {
      return std::find(all.begin(), all.end(), value) != all.end();
    };
    if (!is_in(r.action, {"allow", "allow-stateless", "drop", "reject"}))
      return acl_failure("Action must be one of: allow, allow-stateless, drop, reject");
    if (!is_in(r.state, {"enabled", "disabled", "logged"}))
      return acl_failure("State must be one of: enabled, disabled, logged");
    const auto source = subjects("Source", r.source, is_ingress);
    if (!source) return acl_failure("Invalid Source: " + source.error().detail);
    const auto destination = subjects("Destination", r.destination, !is_ingress);
    if (!destination) return acl_failure("Invalid Destination: " + destination.error().detail);
    if (!is_in(r.protocol, {"", "icmp4", "icmp6", "tcp", "udp"}))
      return acl_failure("Protocol must be one of: icmp4, icmp6, tcp, udp");
    for (const auto& good :
         {check_families(r, *source, *destination), check_port(r, "Source port", r.source_port),
          check_port(r, "Destination port", r.destination_port),
          check_icmp(r, "ICMP type", r.icmp_type), check_icmp(r, "ICMP code", r.icmp_code)})
      MUSTER_TRY(good);
    return ok();
  }
};

status check_rules(const state_view& s, const network_acl& acl, bool is_ingress) {
  const auto& rules = is_ingress ? acl.ingress : acl.egress;
  const std::string which = is_ingress ? "ingress" : "egress";
  if (rules.size() > rules_max)
    return acl_failure("There are more than " + std::to_string(rules_max) + " " + which + " rules");
  for (std::size_t i = 0; i < rules.size(); ++i) {
    const auto bad = [&](const std::string& why) {
      return acl_failure("Invalid " + which + " rule " + std::to_string(i) + ": " + why);
    };
    if (auto good = rule_check{s, acl, is_ingress}(rules[i]); !good)
      return bad(good.error().detail);
    for (std::size_t before = 0; before < i; ++before)
      if (rules[before] == rules[i])
        return bad("Duplicate of " + which + " rule " + std::to_string(before));
  }
  return ok();
}

status check_acl(const state_view& s, const object& row) {
  const auto& acl = std::get<network_acl>(row);
  MUSTER_TRY(check_user_config(acl.config));
  MUSTER_TRY(check_rules(s, acl, true));
  return check_rules(s, acl, false);
}
status check_changed_acl(const state_view& s, const object&, const object& next) {
  return check_acl(s, next);
}

status check_set(const state_view&, const object& row) {
  const auto& set = std::get<address_set>(row);
  MUSTER_TRY(check_user_config(set.config));
  const auto& all = set.addresses;
  const auto bad = [](const std::string& why) { return acl_failure("Invalid addresses: " + why); };
  if (all.size() > addresses_max)
    return bad("there are more than " + std::to_string(addresses_max) + ": use CIDR notation");
  std::set<std::string_view> seen;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto at = " at index " + std::to_string(i);
    const auto is = ip_text::parse(all[i]);
    if (!is) return bad("Unsupported address format " + in_quotes(all[i]) + at);
    if (all[i].find('-') != std::string::npos) {
      auto last = *is;
      last.first = last.last;
      auto one = *is;
      one.last = one.first;
      for (unsigned n = 1; n < range_max && one != last; ++n) one = ip_text::next(one);
      if (one != last)
        return bad("IP range " + in_quotes(all[i]) +
                   " contains more than 256 addresses, use CIDR notation instead");
    }
    if (!seen.insert(all[i]).second)
      return bad("Duplicate address " + in_quotes(all[i]) + " found" + at);
  }
  return ok();
}
status check_changed_set(const state_view& s, const object&, const object& next) {
  return check_set(s, next);
}

status may_erase_acl(const state_view& s, const object& row) {
  if (users_of_acl(s, std::get<network_acl>(row)).empty()) return ok();
  return acl_failure("Cannot delete an ACL that is in use");
}
status may_rename_acl(const state_view& s, const object& row, std::string_view) {
  if (users_of_acl(s, std::get<network_acl>(row)).empty()) return ok();
  return acl_failure("Cannot rename an ACL that is in use");
}
status may_erase_set(const state_view& s, const object& row) {
  if (users_of_set(s, std::get<address_set>(row)).empty()) return ok();
  return acl_failure("Cannot delete address set that is in use");
}
status may_rename_set(const state_view& s, const object& row, std::string_view) {
  if (users_of_set(s, std::get<address_set>(row)).empty()) return ok();
  return acl_failure("Cannot rename address set that is in use");
}

failure acl_name_taken(std::string_view) { return acl_failure("The network ACL already exists"); }
failure set_name_taken(std::string_view) {
  return acl_failure("The network address set already exists");
}

}  // namespace

project_id home_of_acls(const state_view& s, const network& n) {
  if (n.head.project) return n.head.project;
  const auto common = s.find(table::project, {}, default_project);
  return common ? project_id{common->value} : project_id{};
}

status check_acl_names(const state_view& s, project_id home, const std::string& list) {
  std::set<std::string> seen;
  for (const auto& name : units::words(list)) {
    if (!s.find(table::network_acl, home, name))
      return acl_failure("Network ACL " + in_quotes(name) + " does not exist");
    if (!seen.insert(name).second)
      return acl_failure("Network ACL " + in_quotes(name) + " specified multiple times");
  }
  return ok();
}

std::vector<object> users_of_acl(const state_view& s, const network_acl& acl) {
  const target it{table::network_acl, acl.name};
  const auto home = acl.head.project;
  std::vector<object> all;
  for (auto& n : s.referring<network>(it))
    if (home_of_acls(s, n) == home) all.emplace_back(std::move(n));
  for (const auto& key : s.referrers(it, table::network_acl, home))
    if (key.id != acl.head.id) all.push_back(*s.get(key));
  for (const auto from : {table::instance, table::profile})
    for (const auto& key : s.referrers(it, from))
      if (home_of(s, key.project, "networks") == home) all.push_back(*s.get(key));
  return all;
}

std::vector<object> users_of_set(const state_view& s, const address_set& set) {
  std::vector<object> all;
  for (const auto& key :
       s.referrers({table::address_set, set.name}, table::network_acl, set.head.project))
    all.push_back(*s.get(key));
  return all;
}

table_rules acl_rules() {
  return {.noun = "network-acl",
          .collection = "network-acls",
          .may_create = check_acl,
          .may_erase = may_erase_acl,
          .may_rename = may_rename_acl,
          .taken = acl_name_taken,
          .check_name = check_rule_name,
          .may_replace = check_changed_acl};
}

table_rules address_set_rules() {
  return {.noun = "network-address-set",
          .collection = "network-address-sets",
          .may_create = check_set,
          .may_erase = may_erase_set,
          .may_rename = may_rename_set,
          .taken = set_name_taken,
          .check_name = check_rule_name,
          .may_replace = check_changed_set};
}

}  // namespace muster::state
