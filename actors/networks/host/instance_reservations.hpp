#pragma once
#include "schemas/acting_member.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/net/address.hpp"

#include <set>
#include <string>

namespace muster::networks {

/// Maintains the DHCP reservations (names and addresses) and the host routes for this member's
/// instances, including stopped ones. Not thread-safe.
class instance_reservations {
public:
  explicit instance_reservations(std::string data_dir) : data_dir_(std::move(data_dir)) {}
  /// Updates the reservations and routes.
  /// @param is_whole if true, all instances are checked, not only those that have changed
  /// @errors errc::refused: the host already has a foreign route to a subnet that should be routed
  /// to an instance
  status reconcile(const acting_member& me, bool is_whole);

private:
  void remove_orphans(const std::set<std::string>& wanted);
  void read_records(const acting_member& me, bool is_whole);
  status reconcile_routes() const;

  std::string data_dir_;
  std::map<net::prefix, std::string> routes_{};  ///< interface name by destination
  /// The interfaces on which this member manages the routes that muster has added.
  std::set<std::string> links_{};
  log_index seen_{};                ///< log index of the last pass over all instances
  log_index changes_seen_{};        ///< log index of the last pass of any kind
  std::set<std::string> strays_{};  ///< reservation files that were unused in the last pass
};

}  // namespace muster::networks
