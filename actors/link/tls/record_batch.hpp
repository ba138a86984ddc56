#pragma once
#include <string>
#include <string_view>

struct ssl_st;

namespace muster::tls {

/// Sends several TLS records with one system call. OpenSSL alone makes a call for each record of
/// 16 KiB, and each call passes through the network stack and wakes the peer.
class record_batch {
public:
  /// The most that a TLS record carries.
  static constexpr std::size_t record_bytes = 16U << 10;
  /// The most that a batch carries.
  static constexpr std::size_t bytes_max = 8 * record_bytes;

  /// Returns whether the next write must go through this batch, to keep the order of the records.
  [[nodiscard]] bool is_open() const { return unreported_bytes_ != 0; }

  /// Works like a non-blocking `send`: returns the number of bytes written, or -1 with `errno` set.
  /// As with `SSL_write`, the call after EAGAIN must begin with the same bytes.
  long write(ssl_st* ssl, int fd, std::string_view bytes);

private:
  std::string unsent_records_;
  std::size_t unreported_bytes_ = 0;  ///< encrypted, but not yet returned as written
};

}  // namespace muster::tls
