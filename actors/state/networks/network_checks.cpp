#include "actors/state/networks/network_checks.hpp"

#include "actors/state/networks/acls.hpp"
#include "actors/state/networks/forwards.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "actors/state/networks/zones.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// Checks a new network of a project.
status check_own_network(const state_view& s, const project& p, const network& n) {
  if (!units::is_true(value_in(p.config, "features.networks")) || p.name == default_project)
    return fail(errc::bad_request, "Project " + in_quotes(p.name) +
                                       " has no networks of its own: set features.networks");
  if (!kind_of_network(n.type).is_cluster_wide)
    return fail(errc::bad_request, "Network type does not support non-default projects");
  if (s.find(table::network, {}, n.name))
    return fail(errc::bad_request,
                "Network name " + in_quotes(n.name) +
                    " is reserved for a network shared from the default project");
  const auto most = units::number(value_in(p.config, "limits.networks"));
  if (most && s.all<network>(project_id{p.head.id.value}).size() >= *most)
    return fail(errc::bad_request, "Networks limit has been reached for project");
  return ok();
}

std::vector<ip_text::span> external_ranges(const network& n) {
  std::vector<ip_text::span> all;
  const auto kind = kind_of_network(n.type);
  if (!kind.has_dhcp_and_dns || value_in(n.config, "network") == "none") return all;
  for (const auto& [key, nat] :
       {std::pair{"ipv4.address", "ipv4.nat"}, {"ipv6.address", "ipv6.nat"}})
    if (const auto range = ip_text::parse(value_in(n.config, key));
        range && (!kind.is_cluster_wide || !units::is_true(value_in(n.config, nat))))
      all.push_back(*range);
  return all;
}

/// Checks the subnets without NAT, which hosts route to the network. Each must be exclusive to the
/// network, and a restricted project may use only the subnets that it was given.
status check_external_ranges(const state_view& s, const project& in, const network& n) {
  const auto own = external_ranges(n);
  const auto text = [](const ip_text::span& one) { return in_quotes(ip_text::text_of(one)); };
  const bool is_bound = is_restricted(in);
  if (is_bound && value_in(in.config, "restricted.networks.uplinks").empty() &&
      value_in(n.config, "network") != "none")
    return fail(errc::forbidden, "Project " + in_quotes(in.name) +
                                     " allows no uplink (restricted.networks.uplinks): create the "
                                     "network with network=none");
  for (const auto& range : own) {
    for (const auto& other : s.all<network>())
      if (other.head.id != n.head.id)
        for (const auto& theirs : external_ranges(other))
          if (ip_text::overlap(range, theirs))
            return fail(errc::bad_request,
                        "External subnet " + text(range) + " overlaps with another network or NIC");
    // On an uplink network, `check_uplink_relations` decides.
    if (is_bound && !may_use_external_addresses(in, range) &&
        (!supports(s, feature::tenant_networking) || !uplink_network_of(s, n)))
      return fail(errc::forbidden, "Project doesn't contain " + text(range) +
                                       " in its restricted uplink subnets: use NAT");
  }
  return ok();
}

}  // namespace

bool may_use_external_addresses(const project& p, const ip_text::span& range) {
  if (!is_restricted(p)) return true;
  const auto all = units::words(value_in(p.config, "restricted.networks.subnets"));
  return std::any_of(all.begin(), all.end(), [&](const std::string& one) {
    const auto allowed = ip_text::parse(one.substr(std::min(one.find(':') + 1, one.size())));
    return allowed && ip_text::contains(*allowed, range);
  });
}

bool refer_to_same_network(const state_view& s, project_id one, project_id other,
                           std::string_view link) {
  if (one == other) return true;
  const auto a = find_network(s, one, link);
  const auto b = find_network(s, other, link);
  return a.has_value() == b.has_value() && (!a || a->head.id == b->head.id);
}

status check_network(const state_view& s, const network* old, const network& next) {
  if (!supports(s, feature::overlay_networks)) return ok();
  const auto in = next.head.project ? s.row<project>({}, {next.head.project.value}) : std::nullopt;
  if (next.head.project && !in) return fail(errc::not_found, "Project not found");
  if (in && !old) MUSTER_TRY(check_own_network(s, *in, next));
  constexpr std::array of_ranges{"ipv4.address", "ipv4.nat", "ipv6.address", "ipv6.nat", "network"};
  const bool has_others = !old || std::any_of(of_ranges.begin(), of_ranges.end(), [&](auto* key) {
    return value_in(old->config, key) != value_in(next.config, key);
  });
  if (in && has_others) MUSTER_TRY(check_external_ranges(s, *in, next));
  const auto acls = value_in(next.config, "security.acls");
  if (!old || value_in(old->config, "security.acls") != acls)
    MUSTER_TRY(check_acl_names(s, home_of_acls(s, next), acls));
  if (!old || old->config != next.config) MUSTER_TRY(check_zones_of(s, next));
  return old ? check_targets_within(s, next) : ok();
}

}  // namespace muster::state
