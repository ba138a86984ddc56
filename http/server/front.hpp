#pragma once
#include "actors/link/cutoff.hpp"
#include "actors/link/websocket/websocket.hpp"
#include "http/message/message.hpp"
#include "schemas/stop_member.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace caf {
class actor_system;
}

namespace muster::link {
struct inspect;
}

namespace muster::tls {
class stream;
class server_contexts;
}  // namespace muster::tls

namespace muster::http {

/// What becomes of a request to speak another protocol. Exactly one of the first three is set.
struct upgrade_answer {
  std::optional<response> refusal;
  std::function<void(std::shared_ptr<tls::stream>)> take_stream;
  std::function<void(std::shared_ptr<websocket>)> take_websocket;
  /// If set, `close_connections_of` closes the connection by this name.
  std::string session;
};

/// A part of the connections that some clients have for themselves.
struct connection_share {
  std::string name;
  std::size_t most = 0;  ///< connections at a time
  std::string refusal;   ///< the error for a connection beyond that
};

struct front_settings {
  /// Runs on a worker and may wait, within its own deadlines; quick requests run in the loop.
  std::function<response(request&)> handle;
  /// Whether `handle` never blocks for it. Asked after the head, and again after the body.
  std::function<bool(request&)> is_quick;
  std::function<upgrade_answer(const std::string& protocol, request&)> on_upgrade;
  /// Requests whose body is not kept but given in parts.
  std::function<bool(const request&)> is_upload;
  /// Asked on the loop before a body is read; must not block. None: all are let in.
  std::function<admission(request&)> admit = {};
  /// Whether connections of this host may begin with who their client is.
  std::function<bool(const std::string& host)> is_proxy = {};
  /// Whether nobody knows who shook hands.
  std::function<bool(const peer_info&)> is_stranger = {};
  /// Returns the shares that a client's TLS connection may count against. It takes the one with the
  /// most room. A client without shares has no limit of its own.
  std::function<std::vector<connection_share>(const peer_info&)> shares_of = {};
  /// Returns the shares of a client that has no certificate, but a valid token in this request.
  std::function<std::optional<std::vector<connection_share>>(const request&)> shares_by_token = {};
  /// Returns the group of a stranger at a unix socket. When all connections are in use, the group
  /// with the most gives one up.
  std::function<std::string(const peer_info&)> group_of = {};
  raft::stop_member stop = {};
};

struct listen_options {
  bool only_metrics = false;  ///< whoever comes there is shown nothing else
  bool may_come = false;      ///< the address may not be this server's yet
};

/// The client of the HTTP front, the actor that owns the listeners and the connections. The actor
/// answers quick requests itself; a connection holds a worker only while another request of it is
/// answered. Thread-safe.
class front {
public:
  front(caf::actor_system& system, front_settings with);
  ~front();
  front(const front&) = delete;
  front& operator=(const front&) = delete;

  /// Host may be a wildcard; port 0 takes a free one. Gives the port.
  result<int> listen_tls(const std::string& host_port, std::shared_ptr<tls::server_contexts> shown,
                         listen_options with = {});
  status listen_unix(const std::string& path);
  /// Of the address it was opened with. Connections go on. Blocks until the socket is closed.
  void stop_listening(const std::string& host_port);
  /// A certificate or member is gone: whoever showed it is cut off, and who was passed on for it.
  void close_connections_of(const std::string& fingerprint, link::cutoff when);
  void inspect(link::inspect question) const;
  /// Waits for nobody longer than bounds::stop_time_max and a little.
  void stop();

private:
  struct parts;
  std::unique_ptr<parts> parts_;
};

}  // namespace muster::http
