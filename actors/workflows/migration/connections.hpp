#pragma once
#include "actors/link/websocket/websocket.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/threads/shared_map.hpp"

#include <condition_variable>

/// The two WebSockets over which an instance migrates between two servers. Either server, or a
/// relaying client, may have opened them.
namespace muster::workflows {

struct migration_connections {
  std::shared_ptr<blocking_websocket> control;
  std::shared_ptr<blocking_websocket> files;
  /// Called with the size of each chunk on `files`, from the threads of both directions.
  std::function<void(std::size_t)> count{};
};

/// The migration operation on the other server, as the client's request describes it.
struct remote_operation {
  std::string operation;  ///< URL of the operation
  std::string certificate;
  string_map secrets;
  bool is_near = false;  ///< whether the other server may have a loopback or link-local address
};
/// Parses the other server's operation from a request.
/// @errors errc::bad_request
result<remote_operation> parse_remote_operation(const json_object& from, bool is_near);
/// Opens both WebSockets to the other server.
/// @errors errc::unavailable, errc::forbidden
result<migration_connections> open_connections(const remote_operation& to);

/// Collects the two WebSockets of a migration that the other side opens. Whoever has the secrets
/// may open each WebSocket once. Thread-safe.
class pending_connections {
public:
  pending_connections();
  /// Returns the WebSockets' secrets as a JSON object, for the metadata of the operation.
  [[nodiscard]] std::string secrets_json() const;
  /// Returns the name of the WebSocket that the secret opens.
  /// @errors errc::forbidden
  result<std::string> claim(const std::string& secret);
  void add_connection(const std::string& name, std::shared_ptr<tls::stream> stream);
  /// Waits until both WebSockets are open.
  /// @errors errc::timed_out, errc::refused: cancelled by `cancel`
  result<migration_connections> wait();
  /// Cancels the migration: refuses further connections, and shuts down the open connections.
  void cancel();

private:
  string_map secrets_;  ///< by WebSocket name; constant after construction
  std::mutex lock_;
  std::condition_variable changed_;
  string_map unclaimed_;
  std::map<std::string, std::shared_ptr<tls::stream>> connected_;
  bool is_cancelled_ = false;
};
/// The migrations that await or have connections, by the id of their operation.
class pending_connections_map
    : public storage::shared_map<std::string, std::shared_ptr<pending_connections>> {};

/// The snapshots that the target of a migration keeps. For `newer`, see `older_missing_snapshots`.
enum class wanted_snapshots : unsigned char { none, newer, all };

}  // namespace muster::workflows
