#pragma once
#include "schemas/basic/strong.hpp"

#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <thread>

namespace muster::http {

/// Tracks operations on other members from their events. If a member is lost or restarts, nobody
/// reports the end of its operations and listening clients would wait forever, so this class
/// reports the end instead. The class also polls for events that this member has missed.
class remote_operations {
public:
  /// Sends an event of a project to the clients.
  using event_sink = std::function<void(const std::string& project, const std::string& event_json)>;
  /// Sends a request to each member, and returns the response bodies in the same order. A body is
  /// absent unless the status was 200.
  using member_query = std::function<std::vector<std::optional<std::string>>(
      const std::vector<std::pair<member_id, std::string>>& targets)>;
  remote_operations(std::function<std::set<member_id>()> online, member_query ask,
                    event_sink report);
  void on_event(const std::string& event_json);
  /// Starts tracking an operation that may have begun before this member listened for events.
  /// @param answer the response to a GET of the operation
  void expect(const std::string& project, const std::string& answer);

private:
  struct running {
    std::string event;
    int polls = 0;  ///< number of polls since the last event
    int silent_polls = 0;
  };
  void check_members();
  void compare();
  void publish_end(const std::string& id, const std::string& event_json);

  const std::function<std::set<member_id>()> online_;
  const member_query ask_;
  const event_sink report_;
  std::mutex lock_;
  std::map<std::string, running> all_;  ///< by operation id
  /// The ids of recently ended operations, kept because the final event may arrive before the
  /// response that `expect` gets.
  std::deque<std::string> ended_;
  std::jthread watch_;
};

}  // namespace muster::http
