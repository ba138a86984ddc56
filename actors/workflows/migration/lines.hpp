#pragma once
#include "actors/link/websocket/websocket.hpp"
#include "actors/workflows/by_operation.hpp"
#include "schemas/json/json_reader.hpp"

#include <condition_variable>

/// The two WebSockets over which an instance migrates between two servers. Either server, or a
/// relaying client, may have opened them.
namespace muster::workflows {

struct lines {
  std::shared_ptr<websocket_line> control;
  std::shared_ptr<websocket_line> files;
};

/// The other server's operation, as a request describes it.
struct other_end {
  std::string operation;  ///< URL
  std::string certificate;
  string_map secrets;
  bool is_near = false;  ///< the server may be this host, or link-local
};
/// Parses the other server's operation from a request.
/// @errors errc::bad_request
result<other_end> read_other_end(const json_object& from, bool is_near);
/// Opens both WebSockets to the other server.
/// @errors errc::unavailable, errc::forbidden
result<lines> open_lines(const other_end& to);

/// Waits for both WebSockets. Whoever has the secrets may open each of them once. Thread-safe.
class meeting {
public:
  meeting();
  /// Returns the secrets as metadata of the operation.
  [[nodiscard]] std::string secrets_json() const;
  /// Returns the name of the WebSocket that the secret opens.
  /// @errors errc::forbidden
  result<std::string> claim(const std::string& secret);
  void come(const std::string& name, std::shared_ptr<tls::stream> stream);
  /// Waits until both WebSockets are open.
  /// @errors errc::timed_out, errc::refused: cancelled by `call_off`
  result<lines> wait();
  /// Refuses further connections, and notifies those that are open.
  void call_off();

private:
  string_map secrets_;  ///< by WebSocket name; constant after construction
  std::mutex lock_;
  std::condition_variable changed_;
  string_map unclaimed_;
  std::map<std::string, std::shared_ptr<tls::stream>> there_;
  bool is_off_ = false;
};
class meetings : public by_operation<meeting> {};

}  // namespace muster::workflows
