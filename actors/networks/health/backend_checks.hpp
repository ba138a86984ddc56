#pragma once
#include "schemas/state_view.hpp"

#include <chrono>

/// Selects the load balancer backends to health-check, and evaluates the results. Does no I/O.
namespace muster::networks {

enum class backend_health : unsigned char { unknown, online, offline };

/// The health check of one backend port.
struct backend_check {
  std::string protocol;  ///< tcp or udp
  std::string address;
  unsigned port = 0;
  std::chrono::milliseconds every{10'000};
  std::chrono::milliseconds timeout{30'000};
  unsigned successes = 3;  ///< consecutive successes until the backend is online
  unsigned failures = 3;   ///< consecutive failures until the backend is offline
  /// Set only if the backend is a replica of an application: the load balancer port that leads to
  /// the application's replicas. A replica gets no traffic until it has answered a check, provided
  /// that another replica behind this port answers.
  std::string among{};
  bool operator==(const backend_check&) const = default;
};
/// Formats the check's target, such as "tcp 10.7.0.5:80".
std::string text_of(const backend_check& c);

/// Returns whether the load balancer has `healthcheck`, or an application as a backend.
bool is_health_checked(const load_balancer& balancer);
/// Returns the distinct checks of all load balancers with `healthcheck` or with applications.
std::vector<backend_check> checks_of(const state_view& s, const network& n);

/// The consecutive results of one check, and the resulting health.
struct backend_streak {
  unsigned good = 0;
  unsigned bad = 0;
  backend_health is = backend_health::unknown;
};
void record_result(backend_streak& of, const backend_check& how, bool is_good);

}  // namespace muster::networks
