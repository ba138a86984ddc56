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

/// Operations that run on other members, by what these tell. When one is lost or starts anew,
/// nobody says how its operations end, and clients that listen for that would wait for ever: then
/// it is said here. What was told while this member did not hear is asked for.
class operations_elsewhere {
public:
  /// Tells clients an event of a project.
  using teller = std::function<void(const std::string& project, const std::string& event_json)>;
  /// Bodies of what members answer with 200, in their order.
  using asker = std::function<std::vector<std::optional<std::string>>(
      const std::vector<std::pair<member_id, std::string>>& targets)>;
  operations_elsewhere(std::function<std::set<member_id>()> online, asker ask, teller tell);
  void hear(const std::string& event_json);
  /// One that may have begun before anybody here listened. @param answer to a GET of it
  void expect(const std::string& project, const std::string& answer);

private:
  struct running {
    std::string event;
    int looks = 0;  ///< since then
    int looks_silent = 0;
  };
  void look();
  void compare();
  void tell_end(const std::string& id, const std::string& event_json);

  const std::function<std::set<member_id>()> online_;
  const asker ask_;
  const teller tell_;
  std::mutex lock_;
  std::map<std::string, running> all_;  ///< by their ids
  std::deque<std::string> ended_;       ///< the last ones: an end may overtake an answer
  std::jthread watch_;
};

}  // namespace muster::http
