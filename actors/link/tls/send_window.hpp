#pragma once
#include <chrono>
#include <cstdint>

namespace muster::tls {

/// Returns how many bytes a connection may have in flight so that it uses the link fully but adds
/// only about 10 ms of queueing delay. The result has a fixed minimum, which makes competing
/// connections converge on equal shares.
std::uint64_t window_bytes(std::uint64_t bytes_per_second, std::chrono::microseconds idle_rtt,
                           std::uint64_t segment_bytes);

/// Keeps a bulk TCP transfer from filling the queue of a slow link, where it would delay Raft's
/// heartbeats. It sizes the socket's send buffer to `window_bytes` of the measured rate.
class send_window {
public:
  /// Accounts for one write to the socket `fd`. Not thread-safe.
  /// @param was_full the write found the send buffer full
  void after_write(int fd, std::size_t bytes, bool was_full);

private:
  void measure(int fd);

  std::uint64_t written_ = 0;
  std::uint64_t window_ = 0;  ///< 0 until enough has been written for the limit to apply
  std::uint64_t acknowledged_ = 0;
  std::chrono::steady_clock::time_point measured_at_;
  std::chrono::microseconds period_{};
  bool was_full_ = false;  ///< whether a write found the send buffer full since `measured_at_`
};

}  // namespace muster::tls
