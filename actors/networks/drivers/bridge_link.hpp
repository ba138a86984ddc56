#pragma once
#include "actors/host/net/links.hpp"
#include "actors/networks/drivers/network_driver.hpp"

namespace muster::networks {

/// The interface of a bridge network, with its addresses and external ports. Interfaces, addresses
/// and ports that muster did not add are left alone.
class bridge_link {
public:
  bridge_link(std::string data_dir, std::string name);

  /// Returns the bridge, or nothing if there is no such interface.
  /// @errors errc::refused: the interface does not belong to this member
  [[nodiscard]] result<std::optional<host_net::link>> find() const;
  /// Creates or updates the bridge.
  /// @param missing receives a description of what was missing and had to be created
  status reconcile(const network_task& task, std::string& missing) const;
  /// Renames the bridge, which keeps its ports and addresses. After a failure, the bridge has its
  /// former name.
  status rename_to(const bridge_link& next) const;
  status remove() const;
  /// Returns the addresses that muster has added to the bridge, or is about to add.
  [[nodiscard]] std::set<net::prefix> own_addresses() const;

private:
  struct additions {
    std::set<net::prefix> addresses;
    std::set<net::interface_name> ports;
    bool operator==(const additions&) const = default;
  };
  [[nodiscard]] additions recorded() const;
  status record(const additions& added) const;
  status create(const network_task& task) const;
  status set_properties(const network_task& task, const host_net::link& bridge) const;
  status set_ports(const network_task& task, const host_net::link& bridge,
                   const additions& added) const;
  status set_addresses(const network_task& task, const host_net::link& bridge,
                       const additions& added, std::string& missing) const;
  status reconnect_instances() const;

  std::string data_dir_;
  std::string name_;
};

}  // namespace muster::networks
