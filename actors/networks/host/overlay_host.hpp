#pragma once
#include "actors/host/net/nftables.hpp"
#include "actors/networks/host/host_survey.hpp"
#include "actors/networks/host/other_firewalls.hpp"
#include "actors/networks/job.hpp"
#include "actors/networks/rules/host_rules.hpp"

#include <chrono>

namespace muster::networks {

/// Maintains the host's state that all overlay networks share: its firewall table, rules in other
/// firewalls, and shared addresses. Not thread-safe.
class overlay_host {
public:
  explicit overlay_host(std::string data_dir);
  /// Updates the host's rules and shared addresses.
  /// @param overlays the networks that this member serves; if empty, everything is removed
  /// @param strength how this member claims the shared addresses, if its rules are in force
  /// @param found receives warnings about whatever could not be applied
  void reconcile(const acting_member& me, const std::vector<network>& overlays,
                 const host_links& host, shared_addresses::claim strength, warning_set& found);
  /// Removes all rules and shared addresses, for a member that was removed from its cluster.
  status remove();
  [[nodiscard]] const shared_addresses& shared() const { return shared_; }

private:
  status apply(const std::string& chains, const host_model& model,
               const firewall_openings& openings);
  status delete_stale_connections(const host_model& model);
  void find_duplicate_addresses(const acting_member& me, const host_model& model,
                                const host_links& host,
                                std::map<net::address, std::string>& problems);

  std::string data_dir_;
  host_net::maintained_ruleset ruleset_;
  bool has_rules_ = false;
  other_firewalls others_;
  shared_addresses shared_;
  /// The forwards and load balancers that the host's NAT rules redirect to the routers of overlay
  /// networks.
  std::vector<network_service> translated_;
  std::map<net::address, std::chrono::steady_clock::time_point> held_twice_since_;
};

}  // namespace muster::networks
