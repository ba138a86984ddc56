#pragma once
#include <functional>
#include <string>
#include <vector>

/// The event loop of one proxy device: it accepts clients, and relays their bytes or datagrams.
namespace muster::instances {

/// The most TCP connections or UDP clients of one device.
constexpr std::size_t proxy_flows_max = 16'384;

struct proxy_settings {
  std::vector<int> listeners;  ///< non-blocking
  bool listens_to_datagrams = false;
  bool connects_to_datagrams = false;
  /// Begins a connection for a client of the listener with this index. Returns a non-blocking
  /// socket, or -1 and errno; with EAGAIN, it is called again later.
  std::function<int(std::size_t)> connect;
  /// Returns the bytes that the service gets before those of the client with this socket.
  std::function<std::string(int)> header_for;
  std::size_t flows_max = proxy_flows_max;
  int ends_with = -1;  ///< the loop returns when this descriptor becomes readable
};

void run_proxy_loop(const proxy_settings& with);

}  // namespace muster::instances
