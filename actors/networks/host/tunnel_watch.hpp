#pragma once
#include "actors/host/net/netns.hpp"
#include "actors/state/networks/host_reports.hpp"

#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <thread>

namespace muster::networks {

/// A network by which ways are tried.
struct tunnel_probe {
  host_net::netns router;
  std::uint64_t mtu = 0;
};
/// By whether it is encrypted.
using tunnel_probes = std::map<bool, tunnel_probe>;

/// Tries the tunnels to other members, with small packets and with the largest. It has a thread of
/// its own while it does.
class tunnel_watch {
public:
  tunnel_watch() = default;
  tunnel_watch(const tunnel_watch&) = delete;
  tunnel_watch& operator=(const tunnel_watch&) = delete;
  ~tunnel_watch();

  /// Begins to try them, if it is time and the last round is over.
  void look(const tunnel_probes& by, const std::vector<state::member_host>& members,
            member_id self);
  /// What is wrong with the way to each, in words; empty: nothing. Of the last round.
  [[nodiscard]] std::map<member_id, std::string> found() const;

private:
  mutable std::mutex lock_;
  std::map<member_id, std::string> found_;
  std::atomic<bool> is_busy_{false};
  std::atomic<bool> ends_{false};
  std::chrono::steady_clock::time_point last_{};
  std::thread round_;
};

}  // namespace muster::networks
