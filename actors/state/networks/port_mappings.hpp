#pragma once
#include "schemas/net/address.hpp"
#include "schemas/net/ports.hpp"
#include "schemas/state_view.hpp"

/// Forwards and load balancers as typed values, and the limits on what they expand to. Does no I/O.
namespace muster::state {

struct port_target {
  net::address address;
  unsigned port = 0;  ///< the target port; 0 keeps the listen port
  auto operator<=>(const port_target&) const = default;
  /// Returns "10.0.0.5", "10.0.0.5:80" or "[fd42::5]:80".
  [[nodiscard]] std::string text() const;
};

/// A range of listen ports, whose connections each go to one of the targets.
struct port_mapping {
  net::transport protocol = net::transport::tcp;
  net::port_range listen;
  std::vector<port_target> targets;
  bool has_snat = false;
  bool operator==(const port_mapping&) const = default;
};

/// A forward or a load balancer.
struct published_address {
  net::address listen;
  std::vector<port_mapping> ports;
  std::optional<net::address> default_target{};  ///< the target for all other ports and protocols
  bool operator==(const published_address&) const = default;
};

/// Parses a forward into its listen address and port mappings.
/// @errors errc::bad_request
result<published_address> parse_published(const network_forward& forward);
/// Parses a load balancer into its listen address and port mappings. Backends that name an
/// application are left out: see `with_replicas`.
/// @param by_port if true, every mapping has one listen port, and every target names its port
result<published_address> parse_published(const load_balancer& balancer, bool by_port = false);

/// The size of a forward or load balancer is measured in entries, and this is the cost of one
/// firewall rule. Each range of listen ports costs one rule. So does each port of each backend that
/// is health-checked or mapped to a list of ports. A forwarded port that is mapped to a list costs
/// 1 entry.
constexpr std::uint64_t entries_per_rule = 32;
/// The size limit of one forward or load balancer, and of all those in a restricted project
/// together. The unit is explained at `entries_per_rule`.
constexpr std::uint64_t published_entries_max = 65'536;
constexpr std::size_t project_listen_addresses_max = 256;

/// Checks the syntax and the size of a new or changed forward or load balancer.
/// @errors errc::bad_request
status check_published_limits(const state_view& s, const object* old, const object& next);

}  // namespace muster::state
