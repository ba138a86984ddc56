#pragma once
#include "actors/link/tls/tls_stream.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace muster::tls {

/// Returns whether the peer's kernel has stopped acknowledging, as after a power cut. Keepalive
/// does not run while data is unacknowledged, and TCP alone retransmits for 15 minutes.
/// TCP_USER_TIMEOUT would also end the connection of a peer that has only paused reading.
inline bool has_lost_peer(const stream& connection) {
  using namespace std::chrono_literals;
  constexpr int unanswered_min = 3;
  tcp_info facts{};
  socklen_t size = sizeof facts;
  if (::getsockopt(connection.fd(), IPPROTO_TCP, TCP_INFO, &facts, &size) != 0 ||
      (facts.tcpi_retransmits < unanswered_min && facts.tcpi_probes < unanswered_min))
    return false;
  return std::chrono::milliseconds(facts.tcpi_last_ack_recv) >
         (connection.asked_name() == member_name ? 30s : 120s);
}

}  // namespace muster::tls
