#pragma once
#include "actors/host/net/nftables.hpp"

#include <map>

namespace muster::networks {

/// Matches in nftables syntax, without sets: iptables-save would lose those.
struct firewall_openings {
  std::vector<std::string> input;
  std::vector<std::string> forward;
  bool operator==(const firewall_openings&) const = default;
};

/// A chain of another firewall whose policy is to drop would drop the overlay's packets, whatever
/// muster's own table says. Such a chain gets rules that accept them. They are kept at its end, so
/// they override only the policy, never an explicit rule. For one thread at a time.
class other_firewalls {
public:
  explicit other_firewalls(const std::string& data_dir);
  /// Updates the accept rules. Costs one netlink request while neither the ruleset nor `wanted` has
  /// changed.
  status reconcile(const firewall_openings& wanted);

private:
  result<std::string> changes_to(const host_net::firewall_chain& chain,
                                 const std::vector<std::string>& matches) const;

  std::string comment_;  ///< prefix of the comments of this member's rules
  std::string
      legacy_mark_;  ///< a file: an earlier release has added rules with the comment "muster"
  firewall_openings applied_;
  std::optional<std::uint32_t> generation_;
};

}  // namespace muster::networks
