#include "actors/state/networks/forwards.hpp"

#include "schemas/application_replicas.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/net/ports.hpp"
#include "schemas/network_kinds.hpp"

#include <algorithm>
#include <array>
#include <set>

namespace muster::state {

namespace {

failure forward_failure(std::string text) { return fail(errc::bad_request, std::move(text)); }

constexpr std::size_t ports_max = 1000;

/// Parses a port list leniently. This check applies at every format level of the cluster.
/// port_mappings.hpp has a stricter check, which applies from format level 11 on.
result<std::vector<net::port_range>> parse_port_list(const std::string& text) {
  return net::parse_ports(text, net::number_syntax::lenient);
}

/// Checks the targets and ports of a forward or load balancer against its network.
struct listener_check {
  network on;
  ip_text::span listen;
  const char* noun;  ///< for messages: "forward" or "load balancer"

  /// Checks a target address.
  /// @errors errc::bad_request with Incus's message, which includes `where`
  [[nodiscard]] status target(const std::string& text, const std::string& where,
                              const std::string& mixed) const {
    const auto at = ip_text::parse_one(text);
    if (!at) return forward_failure("Invalid target address" + where);
    if (at->family != listen.family)
      return forward_failure("Cannot mix IP versions in listen address and " + mixed);
    if (!is_within(*at))
      return forward_failure("Target address is not within the network subnet" + where);
    return ok();
  }

  [[nodiscard]] bool is_within(const ip_text::span& one) const {
    const auto range =
        ip_text::parse(value_in(on.config, one.family == 4 ? "ipv4.address" : "ipv6.address"));
    return range && ip_text::contains(*range, one);
  }

  /// Parses the listen ports of one port specification. No port may occur in two specifications.
  /// @param number the specification's index
  [[nodiscard]] result<std::vector<net::port_range>> ports(std::set<std::string>& taken,
                                                           const std::string& protocol,
                                                           const std::string& text,
                                                           std::size_t number) const {
    const auto at = " in port specification " + std::to_string(number);
    if (protocol != "tcp" && protocol != "udp")
      return forward_failure("Invalid port protocol" + at + ", protocol must be one of: tcp, udp");
    auto all = parse_port_list(text);
    if (!all) return forward_failure("Invalid listen port" + at + ": " + all.error().detail);
    if (all->empty()) return forward_failure("Missing listen port" + at);
    for (const auto& part : *all)
      for (auto port = part.first; port <= part.last; ++port)
        if (!taken.insert(protocol + std::to_string(port)).second)
          return forward_failure("Duplicate listen port " + std::to_string(port) +
                                 " for protocol " + in_quotes(protocol) + at);
    return all;
  }
};

result<listener_check> check_listener(const state_view& s, project_id home, project_id within,
                                      const std::string& address, const char* noun) {
  const auto n = s.row<network>(home, {within.value});
  if (!n) return fail(errc::not_found, "Network not found");
  const auto kind = kind_of_network(n->type);
  const bool is_forward = std::string_view(noun) == "forward";
  if (!kind.has_dhcp_and_dns || (!is_forward && !kind.is_cluster_wide))
    return forward_failure("Network driver " + in_quotes(n->type) + " does not support " + noun +
                           "s");
  const auto listen = ip_text::parse_one(address);
  if (!listen)
    return forward_failure(std::string("Invalid ") + noun + " listen address " +
                           in_quotes(address));
  if (listen->first == std::array<std::uint8_t, 16>{})
    return forward_failure("Cannot use unspecified address: " + in_quotes(address));
  if (value_in(n->config, "network") == "none")
    return forward_failure("Isolated OVN network cannot use network " + std::string(noun) + "s");
  return listener_check{*n, *listen, noun};
}

/// Checks that no other network uses the listen address, and that a forward and a load balancer do
/// not share it.
template <class Row>
status check_listen_is_free(const state_view& s, const Row& row, const char* title) {
  const auto is_other = [&](const auto& other) {
    return other.name == row.name &&
           !(other.head.id == row.head.id && std::is_same_v<std::decay_t<decltype(other)>, Row>);
  };
  const auto forwards = s.all<network_forward>();
  const auto balancers = s.all<load_balancer>();
  if (std::any_of(forwards.begin(), forwards.end(), is_other) ||
      std::any_of(balancers.begin(), balancers.end(), is_other))
    return fail(errc::conflict, std::string(title) + " listen address " + in_quotes(row.name) +
                                    " overlaps with another network or NIC");
  return ok();
}

status check_forward_keys(const listener_check& of, const network_forward& f) {
  for (const auto& [key, value] : f.config)
    if (key != "target_address" && !key.starts_with("user."))
      return forward_failure("Invalid option " + in_quotes(key));
  const auto usual = value_in(f.config, "target_address");
  if (usual.empty()) return ok();
  const auto to = ip_text::parse_one(usual);
  if (!to) return forward_failure("Invalid default target address");
  if (to->family != of.listen.family)
    return forward_failure("Cannot mix IP versions in listen address and default target address");
  if (!of.is_within(*to))
    return forward_failure("Default target address is not within the network subnet");
  const auto range =
      ip_text::parse(value_in(of.on.config, to->family == 4 ? "ipv4.address" : "ipv6.address"));
  if (to->family == 4 && to->first == range->first)
    return forward_failure("Default target address cannot be a network ID address");
  if (to->family == 4 && to->first == range->last)
    return forward_failure("Default target address cannot be a broadcast address");
  return ok();
}

status check_forward(const state_view& s, const object& row) {
  const auto& f = std::get<network_forward>(row);
  const auto of = check_listener(s, f.home, f.head.project, f.name, "forward");
  MUSTER_TRY(of);
  MUSTER_TRY(check_listen_is_free(s, f, "Forward"));
  MUSTER_TRY(check_forward_keys(*of, f));
  if (f.ports.size() > ports_max) return forward_failure("There are too many ports");
  std::set<std::string> taken;
  for (std::size_t i = 0; i < f.ports.size(); ++i) {
    const auto& p = f.ports[i];
    const auto at = " in port specification " + std::to_string(i);
    const auto listens = of->ports(taken, p.protocol, p.listen_port, i);
    MUSTER_TRY(listens);
    MUSTER_TRY(of->target(p.target_address, at,
                          "port specification " + std::to_string(i) + " target address"));
    if (p.target_address == value_in(f.config, "target_address"))
      return forward_failure("Target address is same as default target address" + at);
    const auto targets = parse_port_list(p.target_port);
    if (!targets)
      return forward_failure("Invalid target port" + at + ": " + targets.error().detail);
    const auto count = count_of(*targets);
    if (count > 1 && count != count_of(*listens))
      return forward_failure("Mismatch of listen port(s) and target port(s) count" + at);
    if (p.snat && kind_of_network(of->on.type).is_cluster_wide)
      return forward_failure("SNAT can only be used with bridge networks");
  }
  return ok();
}

status check_balancer_config(const string_map& config) {
  constexpr std::array counts{"healthcheck.interval", "healthcheck.timeout",
                              "healthcheck.success_count", "healthcheck.failure_count"};
  constexpr std::uint64_t most = 86'400;
  for (const auto& [key, value] : config) {
    if (key.starts_with("user.")) continue;
    const bool is_count = std::find(counts.begin(), counts.end(), key) != counts.end();
    if (!is_count && key != "healthcheck")
      return forward_failure("Invalid option " + in_quotes(key));
    if (is_count ? units::number(value, most).value_or(0) == 0 : !units::flag(value))
      return forward_failure("Invalid value for " + in_quotes(key));
  }
  return ok();
}

status check_backends(const state_view& s, const listener_check& of, const load_balancer& b) {
  const bool takes_applications =
      of.listen.family == 4 && supports(s, feature::application_containers);
  std::set<std::string> names;
  for (std::size_t i = 0; i < b.backends.size(); ++i) {
    const auto& one = b.backends[i];
    const auto at = " in backend specification " + std::to_string(i);
    if (one.name.empty()) return forward_failure("Missing name" + at);
    if (one.name.find_first_of(" \t\r\n") != std::string::npos)
      return forward_failure("Name cannot contain white space" + at);
    if (!names.insert(one.name).second)
      return forward_failure("Duplicate name " + in_quotes(one.name) + at);
    if (auto good = of.target(one.target_address, " for backend " + in_quotes(one.name),
                              "backend " + in_quotes(one.name) + " target address");
        !good && !(takes_applications && names_application(one)))
      return good;
    if (auto ports = parse_port_list(one.target_port); !ports)
      return forward_failure("Invalid target port for backend " + in_quotes(one.name) + ": " +
                             ports.error().detail);
  }
  return ok();
}

status check_balancer(const state_view& s, const object& row) {
  const auto& b = std::get<load_balancer>(row);
  const auto of = check_listener(s, b.home, b.head.project, b.name, "load balancer");
  MUSTER_TRY(of);
  MUSTER_TRY(check_listen_is_free(s, b, "Load balancer"));
  MUSTER_TRY(check_balancer_config(b.config));
  if (b.backends.size() > ports_max || b.ports.size() > ports_max)
    return forward_failure("There are too many ports or backends");
  MUSTER_TRY(check_backends(s, *of, b));
  std::map<std::string, std::uint64_t> port_counts;
  for (const auto& one : b.backends)
    port_counts[one.name] = count_of(*parse_port_list(one.target_port));
  std::set<std::string> taken;
  for (std::size_t i = 0; i < b.ports.size(); ++i) {
    const auto& p = b.ports[i];
    const auto at = " in port specification " + std::to_string(i);
    const auto listens = of->ports(taken, p.protocol, p.listen_port, i);
    MUSTER_TRY(listens);
    const auto listen_count = count_of(*listens);
    for (const auto& name : p.backends) {
      const auto to = port_counts.find(name);
      if (to == port_counts.end())
        return forward_failure("Invalid target backend name " + in_quotes(name) + at);
      if (to->second > 1 && to->second != listen_count)
        return forward_failure("Mismatch of listen port(s) and target port(s) count for backend " +
                               in_quotes(name) + at);
    }
  }
  return ok();
}

status check_changed_forward(const state_view& s, const object&, const object& next) {
  return check_forward(s, next);
}
status check_changed_balancer(const state_view& s, const object&, const object& next) {
  return check_balancer(s, next);
}

void keep_forward_location(const object& old, object& next) {
  std::get<network_forward>(next).location = std::get<network_forward>(old).location;
}

status refuse_new_address(const state_view&, const object&, std::string_view) {
  return forward_failure(
      "The listen address cannot be changed: create a new forward or load balancer");
}

failure forward_address_taken(std::string_view) {
  return fail(errc::conflict, "A forward for that listen address already exists");
}
failure balancer_address_taken(std::string_view) {
  return fail(errc::conflict, "A load balancer for that listen address already exists");
}

}  // namespace

status check_targets_within(const state_view& s, const network& next) {
  const project_id within{next.head.id.value};
  const listener_check of{next, {}, ""};
  const auto is_outside = [&](const std::string& address) {
    const auto one = ip_text::parse_one(address);
    return one && !of.is_within(*one);
  };
  constexpr const char* left = " that is not within the network subnet";
  for (const auto& f : s.all<network_forward>(within)) {
    const auto usual = value_in(f.config, "target_address");
    if (is_outside(usual))
      return forward_failure("Network forward for " + in_quotes(f.name) +
                             " has a default target address " + in_quotes(usual) + left);
    for (const auto& p : f.ports)
      if (is_outside(p.target_address))
        return forward_failure("Network forward for " + in_quotes(f.name) +
                               " has a port target address " + in_quotes(p.target_address) + left);
  }
  for (const auto& b : s.all<load_balancer>(within))
    for (const auto& one : b.backends)
      if (is_outside(one.target_address))
        return forward_failure("Network load balancer for " + in_quotes(b.name) +
                               " has a backend target address " + in_quotes(one.target_address) +
                               left);
  return ok();
}

table_rules forward_rules() {
  return {.noun = "network-forward",
          .collection = "forwards",
          .may_create = check_forward,
          .may_rename = refuse_new_address,
          .taken = forward_address_taken,
          .may_replace = check_changed_forward,
          .keep = keep_forward_location};
}

table_rules balancer_rules() {
  return {.noun = "network-load-balancer",
          .collection = "load-balancers",
          .may_create = check_balancer,
          .may_rename = refuse_new_address,
          .taken = balancer_address_taken,
          .may_replace = check_changed_balancer};
}

}  // namespace muster::state
