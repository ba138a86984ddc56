#pragma once
#include "schemas/records.hpp"

#include <chrono>
#include <map>
#include <set>
#include <string>

namespace muster::networks {

/// The results of tunnel tests. A result counts only if its member has been online from shortly
/// before the test until now, because a member that is down or starting fails every test.
class tunnel_results {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// The time that members need to set up their routes after a network or a member has appeared.
  static constexpr std::chrono::seconds setup_time{5};

  /// Records which members are online, and discards the results of all other members.
  void set_online(const std::set<member_id>& online, time_point now) {
    const auto is_offline = [&](const auto& entry) { return !online.contains(entry.first); };
    std::erase_if(online_since_, is_offline);
    std::erase_if(problems_, is_offline);
    for (const auto id : online) online_since_.try_emplace(id, now);
  }
  /// Stores the result of a test that began at `began`. An empty problem means that the tunnel
  /// works.
  void record(member_id id, time_point began, const std::string& problem) {
    const auto since = online_since_.find(id);
    if (since != online_since_.end() && since->second + setup_time <= began)
      problems_[id] = problem;
  }
  [[nodiscard]] const std::map<member_id, std::string>& problems() const { return problems_; }

private:
  std::map<member_id, time_point> online_since_;
  std::map<member_id, std::string> problems_;
};

}  // namespace muster::networks
