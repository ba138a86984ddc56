#pragma once
#include "schemas/state_view.hpp"

#include <chrono>

/// Which backends of load balancers are looked at, and what their answers come to. Pure.
namespace muster::networks {

enum class backend_health : unsigned char { unknown, online, offline };

/// A port of a backend.
struct backend_check {
  std::string protocol;  ///< tcp or udp
  std::string address;
  unsigned port = 0;
  std::chrono::milliseconds every{10'000};
  std::chrono::milliseconds patience{30'000};
  unsigned successes = 3;  ///< one after the other, until it is online
  unsigned failures = 3;   ///< the same, until it is offline
  /// Of replicas of an application: the port that leads to them. One of them is left out until it
  /// has answered, as long as another one does.
  std::string among{};
  bool operator==(const backend_check&) const = default;
};
/// "tcp 10.7.0.5:80"
std::string text_of(const backend_check& c);

/// Whether the load balancer has `healthcheck`, or an application as a backend.
bool is_health_checked(const load_balancer& balancer);
/// Of load balancers with `healthcheck` or with applications, each once.
std::vector<backend_check> checks_of(const state_view& s, const network& n);

/// Answers one after the other.
struct backend_streak {
  unsigned good = 0;
  unsigned bad = 0;
  backend_health is = backend_health::unknown;
};
void take_answer(backend_streak& of, const backend_check& how, bool is_good);

}  // namespace muster::networks
