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
/// reports it. It also polls for events that this member missed.
class remote_operations {
public:
  /// Sends an event of a project to the clients.
  using event_sink = std::function<void(const std::string& project, const std::string& event_json)>;
  /// Queries members, and returns the bodies of the responses with status 200, in order.
  using member_query = std::function<std::vector<std::optional<std::string>>(
      const std::vector<std::pair<member_id, std::string>>& targets)>;
  remote_operations(std::function<std::set<member_id>()> online, member_query ask,
                    event_sink report);
  void on_event(const std::string& event_json);
  /// Tracks an operation that may have started before this member listened.
  /// @param answer the response to a GET of the operation
  void expect(const std::string& project, const std::string& answer);

private:
  struct running {
    std::string event;
    int polls = 0;  ///< polls since the event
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
  std::deque<std::string> ended_;       ///< recently ended: an end may overtake a response
  std::jthread watch_;
};

}  // namespace muster::http
