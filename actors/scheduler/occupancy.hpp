#pragma once
#include "actors/scheduler/fleet.hpp"

#include <chrono>
#include <unordered_map>

namespace muster::scheduler {

/// Who takes what of which member: instances by their records, and choices whose records are still
/// to come, so that a burst spreads. Pure.
class occupancy {
public:
  using clock = std::chrono::steady_clock;
  /// Then the creation has been given up, or failed.
  static constexpr auto reserved_for = std::chrono::minutes(2);
  static constexpr std::size_t reserved_max = 10'000;  ///< of more nobody takes note

  occupancy() = default;
  occupancy(occupancy&&) = default;  // no copies: `occupant` points into `loads_`
  occupancy& operator=(occupancy&&) = default;
  ~occupancy() = default;

  /// A record as it is now. What was reserved under its name is settled.
  void put(object_id id, project_id project, const std::string& name, member_id on, load what);
  void erase(object_id id);
  void reserve(project_id project, const std::string& name, member_id on, load what,
               clock::time_point now, member_id copied_on = {});
  /// There will be no record, or it has come.
  void settle(project_id project, const std::string& name);
  void settle_old(clock::time_point now);
  void settle_all();
  void set_hosts(std::vector<host> all) { members_.set_hosts(std::move(all)); }

  [[nodiscard]] std::vector<pending> coming() const;
  [[nodiscard]] const fleet& members() const { return members_; }

private:
  struct occupant {
    member_id on;
    const load* what;  ///< one of `loads_`: most instances are alike
  };
  struct reservation {
    member_id on;
    load what;
    clock::time_point since;
    member_id copied_on;  ///< see `placement_wish::copied_on`
  };
  using key = std::pair<project_id, std::string>;

  fleet members_;
  std::unordered_map<object_id, occupant> instances_;
  std::map<load, std::size_t> loads_;  ///< with the number of instances that have it
  std::map<key, reservation> reserved_;
  clock::time_point next_look_;  ///< none is old before
};

}  // namespace muster::scheduler
