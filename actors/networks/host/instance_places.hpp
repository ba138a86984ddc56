#pragma once
#include "schemas/acting_member.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/net/address.hpp"

#include <set>
#include <string>

namespace muster::networks {

/// Where instances of this server are found on its networks, also those that do not run: names and
/// addresses for the DHCP servers, and routes to what lies behind interfaces and bridges. For one
/// thread.
class instance_places {
public:
  explicit instance_places(std::string data_dir) : data_dir_(std::move(data_dir)) {}
  /// @param is_whole all are looked at; else those that have changed
  /// @errors errc::refused: the server has another route to one of the ranges
  status follow(const acting_member& me, bool is_whole);

private:
  void drop_strays(const std::set<std::string>& wanted);
  void read_records(const acting_member& me, bool is_whole);
  status reconcile_routes() const;

  std::string data_dir_;
  std::map<net::prefix, std::string> routes_{};  ///< to the interface that each leads to
  std::set<std::string> links_{};   ///< whose routes with muster's protocol are this member's
  log_index seen_{};                ///< of the records
  std::set<std::string> strays_{};  ///< files that nobody wanted at the last look
};

}  // namespace muster::networks
