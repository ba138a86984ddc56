#pragma once
#include "actors/host/net/netns.hpp"
#include "schemas/net/address.hpp"
#include "schemas/net/ports.hpp"

/// Accesses the kernel's connection tracking table, and lists the sockets that listen on the host.
namespace muster::host_net {

struct endpoint {
  net::address address;
  unsigned port = 0;
  auto operator<=>(const endpoint&) const = default;
};

struct tracked_connection {
  std::optional<net::transport> protocol;  ///< not set for protocols without ports
  endpoint source;
  endpoint destination;  ///< the destination before address translation
  endpoint target;       ///< the destination after address translation
  bool has_source_translation = false;
};

/// Deletes the connection tracking entries for which `is_stale` is true. The next packet of such a
/// connection is translated by the current rules.
status delete_tracked_connections(const netns& where,
                                  const std::function<bool(const tracked_connection&)>& is_stale);

struct listener {
  net::transport protocol = net::transport::tcp;
  endpoint local;
  auto operator<=>(const listener&) const = default;
};
/// Returns the listening TCP sockets and unconnected UDP sockets.
result<std::vector<listener>> listeners(const netns& where);

}  // namespace muster::host_net
