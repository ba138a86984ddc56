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
class operations_elsewhere {
public:
  /// Sends an event of a project to the clients.
  using teller = std::function<void(const std::string& project, const std::string& event_json)>;
  /// Queries members, and returns the bodies of the responses with status 200, in order.
  using asker = std::function<std::vector<std::optional<std::string>>(
      const std::vector<std::pair<member_id, std::string>>& targets)>;
  operations_elsewhere(std::function<std::set<member_id>()> online, asker ask, teller tell);
  void hear(const std::string& event_json);
  /// Tracks an operation that may have started before this member listened.
  /// @param answer the response to a GET of the operation
  void expect(const std::string& project, const std::string& answer);

private:
  struct running {
    std::string event;
    int looks = 0;  ///< polls since the event
    int looks_silent = 0;
  };
  void look();
  void compare();
  void tell_end(const std::string& id, const std::string& event_json);

  const std::function<std::set<member_id>()> online_;
  const asker ask_;
  const teller tell_;
  std::mutex lock_;
  std::map<std::string, running> all_;  ///< by operation id
  std::deque<std::string> ended_;       ///< recently ended: an end may overtake a response
  std::jthread watch_;
};

}  // namespace muster::http
