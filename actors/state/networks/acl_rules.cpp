#include "actors/state/networks/acl_rules.hpp"

#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::state {

namespace {

acl_subjects parse_subjects(const std::string& text) {
  acl_subjects parsed;
  for (auto& item : units::words(text)) {
    if (item.starts_with('#')) item[0] = '@';  // older clients write "#" instead of "@"
    if (const auto addresses = net::range::parse(item))
      parsed.addresses.push_back(*addresses);
    else
      parsed.names.insert(std::move(item));
  }
  parsed.addresses = net::merged(std::move(parsed.addresses));
  return parsed;
}

std::optional<acl_protocol> parse_acl_protocol(std::string_view text) {
  using enum acl_protocol;
  constexpr std::pair<std::string_view, acl_protocol> known[]{
      {"", any}, {"tcp", tcp}, {"udp", udp}, {"icmp4", icmp4}, {"icmp6", icmp6}};
  for (const auto& [name, protocol] : known)
    if (name == text) return protocol;
  return std::nullopt;
}

result<parsed_rule> parse_rule(const acl_rule& rule) {
  const auto invalid = [](const std::string& what) {
    return fail(errc::bad_request, "Invalid " + what);
  };
  const auto action = parse_acl_action(rule.action);
  const auto protocol = parse_acl_protocol(rule.protocol);
  if (!action || !protocol) return invalid(action ? "Protocol" : "Action");
  parsed_rule parsed;
  parsed.action = *action;
  parsed.protocol = *protocol;
  parsed.is_enabled = rule.state != "disabled";
  parsed.is_logged = rule.state == "logged";
  parsed.is_stateless = rule.action == "allow-stateless";
  for (const auto& [field, text, to] :
       {std::tuple{"Source", &rule.source, &parsed.source},
        std::tuple{"Destination", &rule.destination, &parsed.destination}}) {
    *to = parse_subjects(*text);
    if (to->is_any() && !text->empty()) return invalid(field + std::string(": the list is empty"));
  }
  for (const auto& [field, text, to] :
       {std::tuple{"Source port: ", &rule.source_port, &parsed.source_ports},
        std::tuple{"Destination port: ", &rule.destination_port, &parsed.destination_ports}}) {
    auto ports = net::parse_ports(*text);
    if (!ports) return invalid(field + ports.error().detail);
    if (ports->empty() && !text->empty()) return invalid(field + std::string("the list is empty"));
    *to = net::merged(*std::move(ports));
  }
  for (const auto& [field, text, to] :
       {std::tuple{"ICMP type", &rule.icmp_type, &parsed.icmp_type},
        std::tuple{"ICMP code", &rule.icmp_code, &parsed.icmp_code}}) {
    *to = net::parse_number(*text, UINT8_MAX);
    if (!*to && !text->empty())
      return invalid(field + std::string(": use a number from 0 to 255 without leading zeros"));
  }
  return parsed;
}

/// Returns the number of subjects, port ranges and addresses in an ACL or address set. Does not
/// parse them, so that summing up a project is cheap.
std::size_t item_count(const object& row) {
  if (const auto* set = std::get_if<address_set>(&row)) return set->addresses.size();
  const auto& acl = std::get<network_acl>(row);
  std::size_t count = 0;
  for (const auto* rules : {&acl.ingress, &acl.egress})
    for (const auto& rule : *rules) {
      std::size_t listed = 0;
      for (const auto* list :
           {&rule.source, &rule.destination, &rule.source_port, &rule.destination_port})
        if (!list->empty())
          listed += 1 + static_cast<std::size_t>(std::count(list->begin(), list->end(), ','));
      count += std::max<std::size_t>(listed, 1);
    }
  return count;
}

status check_one_acl(const network_acl& acl, std::size_t items, bool has_grown) {
  if (items > acl_items_max && has_grown)
    return fail(errc::bad_request,
                "Network ACL " + in_quotes(acl.name) + " lists " + std::to_string(items) +
                    " subjects and port ranges, and the limit is " + std::to_string(acl_items_max) +
                    ": put long lists of addresses into address sets");
  const auto parsed = parse_acl(acl);
  MUSTER_TRY(parsed);
  for (const auto* rules : {&parsed->ingress, &parsed->egress})
    for (const auto& rule : *rules)
      if (std::max(rule.source.names.size(), rule.destination.names.size()) > rule_names_max)
        return fail(errc::bad_request,
                    "A rule of network ACL " + in_quotes(acl.name) + " names more than " +
                        std::to_string(rule_names_max) +
                        " address sets and ACLs as its source or destination: merge the sets");
  return ok();
}

}  // namespace

std::optional<acl_action> parse_acl_action(std::string_view text) {
  if (text == "allow" || text == "allow-stateless") return acl_action::allow;
  if (text == "drop") return acl_action::drop;
  if (text == "reject") return acl_action::reject;
  return std::nullopt;
}

result<parsed_acl> parse_acl(const network_acl& acl) {
  parsed_acl parsed;
  parsed.id = acl.head.id;
  for (const auto& [direction, rules, to] : {std::tuple{"ingress", &acl.ingress, &parsed.ingress},
                                             std::tuple{"egress", &acl.egress, &parsed.egress}})
    for (const auto& rule : *rules) {
      auto one = parse_rule(rule);
      if (!one)
        return fail(errc::bad_request, std::string("Invalid ") + direction + " rule " +
                                           std::to_string(to->size()) + ": " + one.error().detail);
      to->push_back(*std::move(one));
    }
  return parsed;
}

status check_acl_limits(const state_view& s, const object* old, const object& next) {
  auto items = item_count(next);
  const bool has_grown = !old || items > item_count(*old);
  if (const auto* acl = std::get_if<network_acl>(&next))
    MUSTER_TRY(check_one_acl(*acl, items, has_grown));
  const auto home = head_of(next).project;
  const auto owner = s.row<project>({}, {home.value});
  if (!has_grown || !owner || !is_restricted(*owner)) return ok();
  for (const auto where : {table::network_acl, table::address_set})
    s.each(where, home, [&](const object& other) {
      if (head_of(other).id != head_of(next).id) items += item_count(other);
      return true;
    });
  if (items <= project_acl_items_max) return ok();
  return fail(errc::bad_request, "The ACLs and address sets of project " + in_quotes(owner->name) +
                                     " would list " + std::to_string(items) +
                                     " subjects, port ranges and addresses, and the limit is " +
                                     std::to_string(project_acl_items_max) +
                                     ": use CIDR notation, or delete some");
}

}  // namespace muster::state
