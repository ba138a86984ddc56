#pragma once
#include "actors/link/tls/record_batch.hpp"
#include "actors/link/tls/send_window.hpp"
#include "actors/link/tls/tls_identity.hpp"
#include "schemas/basic/result.hpp"

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

typedef struct ssl_st SSL;
typedef struct ssl_ctx_st SSL_CTX;

namespace muster::tls {

using clock = std::chrono::steady_clock;

/// The name by which a member asks for another member's own certificate.
constexpr const char* member_name = "member.muster";

enum class io : unsigned char { done, wants_read, wants_write, closed };

/// A connected socket with or without TLS, non-blocking. One reader and any number of writers at a
/// time; the lock is held only during calls that do not wait.
class stream {
public:
  /// Owns both. `ssl` null: plain (unix socket).
  stream(int fd, SSL* ssl);
  ~stream();
  stream(const stream&) = delete;
  stream& operator=(const stream&) = delete;

  [[nodiscard]] int fd() const { return fd_; }
  [[nodiscard]] SSL* ssl() const { return ssl_; }

  /// Of a plain one, before anything was read.
  void begin_tls(SSL* ssl) { ssl_ = ssl; }
  io try_handshake();
  /// `taken` bytes were read; closed also at the end of the stream.
  io try_read(char* to, std::size_t size, std::size_t& taken);
  io try_write(const char* from, std::size_t size, std::size_t& given);
  /// Bytes that TLS has already taken off the socket: no event will tell of them.
  [[nodiscard]] bool has_pending();

  status handshake(clock::time_point deadline);
  /// 0: the peer has closed. @errors errc::timed_out, errc::unavailable
  result<std::size_t> read(char* to, std::size_t size, clock::time_point deadline);
  status write_all(std::string_view bytes, clock::time_point deadline);
  /// Wakes everybody who waits on it.
  void shutdown();
  /// The peer reads the end of what was written; what it sends can still be read.
  void end_writing();
  /// Like `end_writing`, but returns false if it must be repeated when the socket is writable.
  bool try_end_writing();
  /// Ends the connection so that the peer sees a broken stream, and discards the unsent bytes. The
  /// peer of a unix socket sees an orderly end.
  void reset();
  /// Makes an end without TLS's close_notify count as broken. For streams from other members,
  /// because the kernel also closes the sockets of a killed process in order.
  void require_close_notify() { requires_close_notify_ = true; }
  /// After `try_read` has returned `io::closed`, returns whether bytes of the peer may be missing.
  [[nodiscard]] bool is_broken() const {
    return !has_close_notify_ && (was_reset_ || requires_close_notify_);
  }
  /// From now on a line that is cut ends the connection within 16 s, also while nothing is sent.
  void probe_while_silent() const;
  /// Between members, keeps large writes from filling the queue of a slow link: see `send_window`.
  void limit_queueing();
  /// Reads and writes several TLS records with each system call from now on. This needs larger
  /// buffers, so it is for the transfers of authenticated peers.
  void expect_bulk_data();

  /// Bytes read too far by whoever parsed the head; the next read gives them first.
  void push_back(std::string bytes);

  // After the handshake.
  [[nodiscard]] const std::string& fingerprint() const { return fingerprint_; }
  [[nodiscard]] const std::string& certificate() const { return certificate_; }
  [[nodiscard]] std::string asked_name() const;

private:
  bool wait(io what, clock::time_point deadline) const;
  io map_error(int code);
  void note_socket_error(int error);
  void learn_peer();

  int fd_;
  SSL* ssl_;
  std::mutex lock_;
  std::mutex write_lock_;
  std::string pushed_back_;
  std::string fingerprint_;
  std::string certificate_;
  std::optional<send_window> window_;
  std::optional<record_batch> batch_;
  std::atomic<bool> was_reset_{false};
  std::atomic<bool> has_close_notify_{false};
  std::atomic<bool> requires_close_notify_{false};
};

/// What a member shows to those who connect; may be replaced while it serves.
class server_contexts {
public:
  server_contexts();
  ~server_contexts();
  /// `for_clients` is shown to everybody, `own` to those who ask for member.muster.
  status set(const pem_pair& for_clients, const pem_pair& own);
  /// Shows `pair` to the clients that ask for one of its names, except for the names in `excluded`.
  /// An empty pair ends that.
  status set_public(const pem_pair& pair, std::vector<std::string> excluded);
  /// For an accepted socket; owned by the stream it goes into.
  [[nodiscard]] SSL* make_ssl(int fd) const;

private:
  struct impl;
  std::unique_ptr<impl> impl_;
};

/// Who connects for others, by CONNECT.
struct http_proxy {
  std::string host_port;
  std::string credentials{};  ///< user:password in base64; empty: none
};

struct dial_options {
  std::string host_port;
  std::string server_name;         ///< SNI; empty: none
  std::string pinned_fingerprint;  ///< empty: any, the caller looks at it
  const pem_pair* own = nullptr;   ///< client certificate
  clock::time_point deadline;
  bool by_authority =
      false;              ///< one that this system trusts has signed its certificate, for its name
  bool only_far = false;  ///< not this machine, and none on its own links
  std::optional<http_proxy> by{};
  std::optional<clock::time_point> reached_by{};  ///< when it must be connected; none: `deadline`
  std::stop_token stop{};                         ///< ends a handshake under way
};
/// Connects and authenticates. @errors errc::unavailable, errc::timed_out, errc::forbidden for a
/// wrong pin.
result<std::shared_ptr<stream>> dial(const dial_options& with);
result<std::shared_ptr<stream>> dial_unix(const std::string& path, clock::time_point deadline);

/// host and port of "host:port" or "[v6]:port"; port 8443 if none is given.
std::pair<std::string, std::string> split_address(const std::string& host_port);
/// With the port always there, IPv6 in brackets.
std::string canonical_address(const std::string& host_port);

}  // namespace muster::tls
