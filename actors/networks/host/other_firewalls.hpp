#pragma once
#include "actors/host/net/nftables.hpp"

#include <map>

namespace muster::networks {

/// The packets that other firewalls must accept, as matches in nftables syntax. The matches use no
/// sets, because iptables-save would lose them.
struct firewall_openings {
  std::vector<std::string> input;
  std::vector<std::string> forward;
  bool operator==(const firewall_openings&) const = default;
};

/// Adds accept rules for overlay traffic to the chains of other firewalls whose policy is to drop.
/// Such a chain would drop the packets whatever muster's own table says. The rules are kept at the
/// chain's end, so they override only the policy, never an explicit rule. Not thread-safe.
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
  /// The path of a marker file, which exists if an earlier release has added rules with the comment
  /// "muster".
  std::string legacy_mark_;
  firewall_openings applied_;
  std::optional<std::uint32_t> generation_;
};

}  // namespace muster::networks
