#include "actors/link/tls/send_window.hpp"

#include "storage/threads/shared_map.hpp"

#include <algorithm>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <string>
#include <sys/socket.h>

namespace muster::tls {

namespace {

using namespace std::chrono_literals;
using std::chrono::microseconds;
using std::chrono::steady_clock;
constexpr std::uint64_t window_bytes_min = 16U << 10;
constexpr std::uint64_t window_bytes_max = 32U << 20;
/// The send buffer is limited only after this many bytes, so that ordinary requests are not
/// affected.
constexpr std::uint64_t unlimited_bytes = 32U << 10;
constexpr microseconds queue_delay = 10ms;
constexpr microseconds period_min = 20ms;

/// Returns the peer's IP address as bytes, or nothing if the socket has no peer.
std::string peer_host_of(int fd) {
  sockaddr_storage peer{};
  socklen_t size = sizeof peer;
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) return {};
  if (peer.ss_family == AF_INET)
    return std::to_string(reinterpret_cast<const sockaddr_in*>(&peer)->sin_addr.s_addr);
  const auto& address = reinterpret_cast<const sockaddr_in6*>(&peer)->sin6_addr;
  return {reinterpret_cast<const char*>(&address), sizeof address};
}

/// Returns the shortest round-trip time to the host in the last hour. A connection that opens
/// during another transfer would otherwise mistake that transfer's queueing delay for the link's
/// latency, and make the queue longer.
microseconds idle_rtt_to(const std::string& host, microseconds seen) {
  using sample = std::pair<microseconds, steady_clock::time_point>;
  static auto& shortest = *new storage::shared_map<std::string, sample>;  // outlives main
  const auto now = steady_clock::now();
  shortest.erase_if([&](const std::string&, const sample& one) { return now - one.second > 1h; });
  return shortest.update(host, [&](sample& known) {
    if (known.first == 0us || seen <= known.first) known = {seen, now};
    return known.first;
  });
}

/// Sizes the socket's send buffer so that about `window` bytes are in flight. The kernel doubles
/// the value that is set, and wakes the writer when a third of the buffer is free. Without
/// privileges, `net.core.wmem_max` is the upper bound.
void set_send_buffer(int fd, std::uint64_t window) {
  const auto bytes = static_cast<int>(window * 5 / 8);
  if (::setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof bytes) != 0)
    ::setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
}

}  // namespace

std::uint64_t window_bytes(std::uint64_t bytes_per_second, microseconds idle_rtt,
                           std::uint64_t segment_bytes) {
  constexpr std::uint64_t segments_min = 4;  // with fewer segments, TCP would wait for delayed ACKs
  const auto span_us = static_cast<std::uint64_t>((idle_rtt * 5 / 4 + queue_delay).count());
  const auto least = std::max(window_bytes_min, segments_min * segment_bytes);
  return std::min(window_bytes_max, least + bytes_per_second * span_us / std::micro::den);
}

void send_window::after_write(int fd, std::size_t bytes, bool was_full) {
  written_ += bytes;
  was_full_ = was_full_ || was_full;
  if (written_ >= unlimited_bytes && steady_clock::now() - measured_at_ >= period_) measure(fd);
}

void send_window::measure(int fd) {
  const auto now = steady_clock::now();
  tcp_info facts{};
  socklen_t size = sizeof facts;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &facts, &size) != 0) return;  // not a TCP socket
  const auto elapsed = std::chrono::duration_cast<microseconds>(now - measured_at_).count();
  const std::uint64_t rate = window_ == 0
                                 ? 0
                                 : (facts.tcpi_bytes_acked - acknowledged_) * std::micro::den /
                                       static_cast<std::uint64_t>(elapsed);
  const auto idle_rtt = idle_rtt_to(peer_host_of(fd), microseconds(facts.tcpi_min_rtt));
  // Resize the window only if the buffer was full: the rate of a writer that had little to send
  // says nothing about the link.
  if (window_ == 0 || was_full_) {
    const auto wanted = window_bytes(rate, idle_rtt, facts.tcpi_snd_mss);
    window_ = window_ == 0 ? wanted : std::clamp(wanted, window_ / 2, window_ * 2);
    set_send_buffer(fd, window_);
  }
  acknowledged_ = facts.tcpi_bytes_acked;
  measured_at_ = now;
  period_ = std::max(period_min, 2 * microseconds(facts.tcpi_rtt));
  was_full_ = false;
}

}  // namespace muster::tls
