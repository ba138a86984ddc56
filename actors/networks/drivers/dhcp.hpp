#pragma once
#include "actors/host/net/daemon_program.hpp"
#include "actors/networks/drivers/network_driver.hpp"

namespace muster::networks {

/// The dnsmasq of one network, which serves DHCP and DNS. It outlives musterd.
class dhcp_server {
public:
  /// Refers to the dnsmasq of a network, without starting it.
  /// @param place the name that identifies the network's files on this member
  dhcp_server(std::string data_dir, std::string place);

  [[nodiscard]] bool is_running() const { return program_.pid() != 0; }
  /// Starts, restarts or stops dnsmasq as needed. A running dnsmasq is restarted only if its
  /// configuration differs.
  /// @param own the arguments for this network; empty: dnsmasq must not run
  /// @param raw_config further lines for its configuration file
  status reconcile(const host_net::netns& where, const host_net::arguments& own,
                   const std::string& raw_config = {}) const;
  /// Writes the hosts file of an overlay network, and reloads dnsmasq if the file has changed.
  status set_names(const std::string& lines) const;
  [[nodiscard]] std::string names_file() const { return directory_ + "/names"; }
  /// Stops dnsmasq and deletes the network's directory, with its leases.
  status remove() const;

private:
  [[nodiscard]] status prepare_directories(uid_t reader) const;

  std::string data_dir_;
  std::string place_;
  std::string directory_;
  host_net::daemon_program program_;
};

/// Returns the leases on this member: the gateway's addresses, the reserved ones, then those that
/// dnsmasq has given out.
std::vector<lease> leases_on(const std::string& data_dir, const network& row);

}  // namespace muster::networks
