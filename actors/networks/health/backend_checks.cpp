#include "actors/networks/health/backend_checks.hpp"

#include "actors/state/networks/port_mappings.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>
#include <set>

namespace muster::networks {

namespace {

/// Returns the settings of the default health check for an application's replicas. Every member
/// runs the check, so the interval grows with the cluster, and a replica gets at most twenty probes
/// a second in total.
backend_check quick_check(std::size_t members) {
  using std::chrono::milliseconds;
  return {.protocol = {},
          .address = {},
          .every = milliseconds(50 * std::max<std::size_t>(members, 3)),
          .timeout = milliseconds(200),
          .successes = 1,
          .failures = 2};
}

}  // namespace

std::string text_of(const backend_check& c) {
  const auto address = net::address::parse(c.address).value_or(net::address{});
  return c.protocol + " " + state::port_target{address, c.port}.text();
}

bool is_health_checked(const load_balancer& balancer) {
  return units::is_true(value_in(balancer.config, "healthcheck")) ||
         std::any_of(balancer.backends.begin(), balancer.backends.end(), names_application);
}

std::vector<backend_check> checks_of(const state_view& s, const network& n) {
  std::vector<backend_check> all;
  std::set<std::string> seen;
  for (const auto& b : s.all<load_balancer>(project_id{n.head.id.value})) {
    const bool is_asked = units::is_true(value_in(b.config, "healthcheck"));
    const bool has_replicas = std::any_of(b.backends.begin(), b.backends.end(), names_application);
    if (!is_asked && !has_replicas) continue;
    const auto set = [&](const char* key, std::uint64_t usual) {
      return units::number(value_in(b.config, std::string("healthcheck.") + key)).value_or(usual);
    };
    backend_check one;
    one.every = std::chrono::seconds(set("interval", 10));
    one.timeout = std::chrono::seconds(set("timeout", 30));
    one.successes = static_cast<unsigned>(set("success_count", 3));
    one.failures = static_cast<unsigned>(set("failure_count", 3));
    if (!is_asked) one = quick_check(s.all<member>().size());
    const auto published = state::parse_published(with_replicas(s, b), true);
    if (!published) continue;  // an invalid load balancer is reported by the network's model
    for (const auto& mapping : published->ports)
      for (const auto& target : mapping.targets) {
        one.protocol = net::text_of(mapping.protocol);
        if (has_replicas) one.among = b.name + " " + one.protocol + " " + mapping.listen.text();
        one.address = target.address.text();
        one.port = target.port;
        if (seen.insert(text_of(one)).second) all.push_back(one);
      }
  }
  return all;
}

void record_result(backend_streak& of, const backend_check& how, bool is_good) {
  of.good = is_good ? of.good + 1 : 0;
  of.bad = is_good ? 0 : of.bad + 1;
  if (of.good >= how.successes) of.is = backend_health::online;
  if (of.bad >= how.failures) of.is = backend_health::offline;
}

}  // namespace muster::networks
