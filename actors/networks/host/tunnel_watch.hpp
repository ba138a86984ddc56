#pragma once
#include "actors/host/net/netns.hpp"
#include "actors/networks/host/tunnel_results.hpp"
#include "actors/state/networks/host_reports.hpp"
#include "storage/threads/tasks.hpp"

#include <map>
#include <string>

namespace muster::networks {

/// A network whose router is used to test the tunnels.
struct tunnel_probe {
  host_net::netns router;
  std::uint64_t mtu = 0;
};
/// The probes, keyed by whether their network is encrypted.
using tunnel_probes = std::map<bool, tunnel_probe>;

/// Tests the tunnels to other members with small and with full-size packets, on a separate thread.
class tunnel_watch {
public:
  /// Collects the result of a finished test, and starts the next test if it is due.
  /// @param members the members that are online
  void start_test_if_due(const tunnel_probes& by, const std::vector<state::member_host>& members,
                         member_id self);
  /// Returns the problem that the last test found with the tunnel to each member. The text is empty
  /// for a working tunnel.
  [[nodiscard]] std::map<member_id, std::string> problems() const;

private:
  tunnel_results found_;
  std::chrono::steady_clock::time_point last_{};
  std::chrono::steady_clock::time_point test_began_{};
  storage::task<std::map<member_id, std::string>> test_;  ///< its destructor waits for the test
};

}  // namespace muster::networks
