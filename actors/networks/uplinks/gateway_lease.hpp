#pragma once
#include "actors/networks/job.hpp"
#include "actors/networks/uplinks/uplink_port.hpp"

#include <chrono>

namespace muster::networks {

/// Connects this member to the uplink networks whose gateway it is, such that no two members ever
/// are connected at once.
///
/// The gateway first creates a ticket, which the kernel deletes after a fixed lifetime. Then a
/// quorum confirms that the member is still the gateway, and only then does the ticket become
/// active. So each ticket of a former gateway was created before its successor was assigned, and
/// the successor waits for one lifetime. This holds even if musterd is killed or stalls at any
/// point.
///
/// Not thread-safe.
class gateway_lease {
public:
  explicit gateway_lease(member_access access) : access_(std::move(access)) {}

  /// Returns the delay until the next call. Blocks.
  std::chrono::milliseconds reconcile();

private:
  using clock = std::chrono::steady_clock;

  struct held_uplink {
    uplink_port port;
    std::uint64_t term = 0;
    clock::time_point usable_from;  ///< when the tickets of all former gateways have expired
    std::optional<clock::time_point>
        next_ticket{};  ///< a ticket is named by the time of its creation
    clock::time_point active_until{};
    clock::time_point announces_until{};
  };

  status prepare(const acting_member& me, const network& uplink, const host_net::link& parent);
  static status renew(held_uplink& held, const network& uplink, bool is_only_member);
  void renew_all();
  void release_others();
  void give_up(object_id uplink, const failure& why);

  member_access access_;
  std::map<object_id, held_uplink> held_;
  /// The uplinks whose port has failed, with the time of the next attempt and the reason.
  std::map<object_id, std::pair<clock::time_point, std::string>> failures_;
  warning_reporter warnings_;
  bool may_have_warnings_ = true;
};

}  // namespace muster::networks
