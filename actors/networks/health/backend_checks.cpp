#include "actors/networks/health/backend_checks.hpp"

#include "actors/networks/rules/doors.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

/// Each member asks, so a replica is asked at most twenty times a second.
backend_check quick_check(std::size_t members) {
  using std::chrono::milliseconds;
  return {.protocol = {},
          .address = {},
          .every = milliseconds(50 * std::max<std::size_t>(members, 3)),
          .patience = milliseconds(200),
          .successes = 1,
          .failures = 2};
}

}  // namespace

std::string text_of(const backend_check& c) {
  return c.protocol + " " + text_of(door_target{c.address, std::to_string(c.port)});
}

std::vector<backend_check> checks_of(const state_view& s, const network& n) {
  std::vector<backend_check> all;
  for (const auto& b : s.all<load_balancer>(project_id{n.head.id.value})) {
    const bool is_asked = units::is_true(value_in(b.config, "healthcheck"));
    const bool has_replicas = std::any_of(b.backends.begin(), b.backends.end(), names_application);
    if (!is_asked && !has_replicas) continue;
    const auto set = [&](const char* key, std::uint64_t usual) {
      return units::number(value_in(b.config, std::string("healthcheck.") + key)).value_or(usual);
    };
    backend_check one;
    one.every = std::chrono::seconds(set("interval", 10));
    one.patience = std::chrono::seconds(set("timeout", 30));
    one.successes = static_cast<unsigned>(set("success_count", 3));
    one.failures = static_cast<unsigned>(set("failure_count", 3));
    if (!is_asked) one = quick_check(s.all<member>().size());
    for (const auto& p : doors_of(with_replicas(s, b)))
      for (const auto& to : p.targets) {
        if (has_replicas) one.among = b.name + " " + p.protocol + " " + p.ports;
        one.protocol = p.protocol;
        one.address = to.address;
        one.port = static_cast<unsigned>(units::number(to.port).value_or(0));
        if (std::none_of(all.begin(), all.end(),
                         [&](const backend_check& c) { return text_of(c) == text_of(one); }))
          all.push_back(one);
      }
  }
  return all;
}

void take_answer(backend_streak& of, const backend_check& how, bool is_good) {
  of.good = is_good ? of.good + 1 : 0;
  of.bad = is_good ? 0 : of.bad + 1;
  if (of.good >= how.successes) of.is = backend_health::online;
  if (of.bad >= how.failures) of.is = backend_health::offline;
}

}  // namespace muster::networks
