#pragma once
#include "schemas/tables.hpp"

#include <vector>

/// The records of notifications. Part of schemas/records.hpp, which explains the FIELDS_ macros.
namespace muster {

/// A problem that was announced to the operator and is not resolved yet.
struct open_problem {
  static constexpr table where = table::open_problem;
  record_head head{};
  std::string name{};  ///< the same for every leader that detects the problem
  std::string subject{};
  member_id lost_member{};            ///< set if the problem is the outage of a member
  std::vector<object_id> warnings{};  ///< otherwise, the warnings that make up the problem
  std::string kind{};                 ///< the name of a row of problems/kinds.inc
  bool is_silent = false;             ///< the message about an outage has described the problem
  bool operator==(const open_problem&) const = default;
};
#define FIELDS_open_problem(F)                                                           \
  F(name, Name), F(subject, Subject), F(lost_member, LostMember), F(warnings, Warnings), \
      F(kind, Kind, seventh, 1), F(is_silent, IsSilent, seventh, 2)

/// How far a logging target has received the event history.
struct delivery_cursor {
  static constexpr table where = table::delivery_cursor;
  record_head head{};
  std::string name{};  ///< of the target
  std::uint64_t event_number = 0;
  /// The notifications up to `event_number` that are not delivered yet. Maps the number of the
  /// event to the recipients that are done with it, separated by commas.
  string_map undelivered{};
  std::string last_error{};  ///< why a notification is not delivered yet
  bool operator==(const delivery_cursor&) const = default;
};
#define FIELDS_delivery_cursor(F)                                                       \
  F(name, Name), F(event_number, EventNumber), F(undelivered, Undelivered, seventh, 1), \
      F(last_error, LastError, seventh, 2)

}  // namespace muster
