#pragma once
#include "schemas/tables.hpp"

#include <vector>

/// The plan of rolling maintenance. Part of schemas/records.hpp, which explains the FIELDS_ macros.
namespace muster {

enum class maintenance_state : std::uint8_t {
  running,
  paused,
  failed,
  cancelled,
  completed,
  last = completed
};
/// The steps for one member, in order.
enum class maintenance_step : std::uint8_t {
  check,
  evacuate,
  command,
  reboot,
  health,
  restore,
  replicas,
  last = replicas
};

inline const char* label_of(maintenance_state state) {
  constexpr const char* names[]{"running", "paused", "failed", "cancelled", "completed"};
  return names[static_cast<std::size_t>(state)];
}

inline const char* label_of(maintenance_step step) {
  constexpr const char* names[]{"check",  "evacuate", "command", "reboot",
                                "health", "restore",  "replicas"};
  return names[static_cast<std::size_t>(step)];
}

/// The progress of the member that is being maintained.
struct maintenance_turn {
  member_id on{};  ///< unset between two members
  maintenance_step step = maintenance_step::check;
  std::uint64_t attempt = 0;  ///< a command runs at most once for each number
  bool evacuates = false;  ///< false for a witness, and for a member that an operator has evacuated
  std::string boot{};      ///< identifies the server's boot before the reboot
  std::vector<object_id>
      replicated{};  ///< the instances that had a fresh replica before the evacuation
  bool operator==(const maintenance_turn&) const = default;
};
#define FIELDS_maintenance_turn(F)                                                       \
  F(on, On), F(step, Step), F(attempt, Attempt), F(evacuates, Evacuates), F(boot, Boot), \
      F(replicated, Replicated)

/// The current or last plan. One row.
struct maintenance_plan {
  static constexpr table where = table::maintenance_plan;
  record_head head{};
  std::string uuid{};
  std::vector<std::string> command{};
  std::vector<std::string> reboot_command{};
  bool reboots = false;         ///< even if the server does not ask for a reboot
  std::uint64_t timeout_s = 0;  ///< of each step
  maintenance_state state = maintenance_state::running;
  std::vector<member_id> pending{};
  maintenance_turn turn{};
  std::vector<member_id> done{};
  std::string message{};  ///< what the plan waits for, or why it has failed
  std::string output{};   ///< the end of a failed command's output

  [[nodiscard]] bool has_ended() const {
    return state == maintenance_state::cancelled || state == maintenance_state::completed;
  }
  /// Returns whether the member is being maintained now. A pause lets an evacuated member finish.
  [[nodiscard]] bool works_on(member_id id) const {
    return id && turn.on == id &&
           (state == maintenance_state::running ||
            (state == maintenance_state::paused && turn.step != maintenance_step::check));
  }
  bool operator==(const maintenance_plan&) const = default;
};
#define FIELDS_maintenance_plan(F)                                                                \
  F(uuid, Uuid), F(command, Command), F(reboot_command, RebootCommand), F(reboots, Reboots),      \
      F(timeout_s, TimeoutS), F(state, State), F(pending, Pending), F(turn, Turn), F(done, Done), \
      F(message, Message), F(output, Output)

}  // namespace muster
