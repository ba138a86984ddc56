#pragma once
#include "actors/host/net/daemon_program.hpp"
#include "actors/host/net/links.hpp"
#include "actors/networks/rules/keepalived_config.hpp"
#include "actors/state/networks/host_reports.hpp"

#include <set>

namespace muster::networks {

/// The host's interfaces and addresses at one moment.
struct host_links {
  std::vector<host_net::link> links;
  std::vector<host_net::link_address> addresses;
  static result<host_links> read();
  [[nodiscard]] const host_net::link* by_index(unsigned index) const;
};

/// Runs keepalived, which uses VRRP to assign the listen addresses of forwards and load balancers
/// to members, except addresses that are a member's own. The candidates for such an address are the
/// members with the role ovn-chassis, or all members if none has that role. Not thread-safe.
class shared_addresses {
public:
  enum class claim : std::uint8_t {
    normal,
    last_resort,  ///< the member holds an address only if no other candidate takes it
    none,
  };
  struct task {
    member_id self;
    const std::vector<state::member_host>& hosts;
    std::set<net::address> addresses;
    /// The VRRP router id; 0 while the cluster has members of an earlier release.
    unsigned router_id = 0;
    claim strength = claim::normal;
  };
  explicit shared_addresses(const std::string& data_dir);

  /// Updates keepalived. Returns the addresses that this member cannot serve, with the reasons.
  std::map<net::address, std::string> reconcile(const task& wanted, const host_links& host);
  /// Stops keepalived and releases all addresses.
  status release();
  /// Returns whether keepalived has added this address of the host.
  [[nodiscard]] bool is_shared(const net::prefix& address) const;

private:
  status apply(const std::string& config);
  [[nodiscard]] status delete_leftovers(const std::set<net::address>& kept, bool may_wait) const;

  std::string directory_;
  std::string pid_file_;
  host_net::daemon_program keepalived_;
  std::set<net::address> configured_;  ///< the addresses that keepalived may have added to the host
  std::string loaded_;                 ///< the configuration that keepalived has read
  bool is_last_resort_ = false;
};

}  // namespace muster::networks
