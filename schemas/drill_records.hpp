#pragma once
#include "schemas/tables.hpp"

#include <vector>

/// The results of drills. Part of schemas/records.hpp, which explains the FIELDS_ macros.
namespace muster {

/// What a drill rehearses.
enum class drill_kind : std::uint8_t { failover, restore, last = restore };
enum class drill_outcome : std::uint8_t { passed, failed, skipped, last = skipped };

inline const char* label_of(drill_kind kind) {
  return kind == drill_kind::failover ? "failover" : "restore";
}

inline const char* label_of(drill_outcome outcome) {
  constexpr const char* names[]{"passed", "failed", "skipped"};
  return names[static_cast<std::size_t>(outcome)];
}

/// An instance's last drill of one kind, and of each vault. head.project is the instance's id, and
/// head.modified_ms is the time of the drill.
struct drill_result {
  static constexpr table where = table::drill_result;
  static object_id id_of(drill_kind kind) { return {static_cast<std::uint64_t>(kind) + 1}; }
  record_head head{};
  drill_kind kind = drill_kind::failover;
  drill_outcome outcome = drill_outcome::skipped;
  member_id on{};
  std::string reason{};                ///< why the drill failed or was skipped
  std::vector<std::string> remarks{};  ///< what the drill did not cover
  std::uint64_t up_ms = 0;             ///< from the start of the copy until its check passed
  std::uint64_t behind_ms = 0;         ///< age of the data
  std::uint64_t passed_ms = 0;  ///< time of the last drill that passed; set by the state machine
  bool needs_operator = false;  ///< the drill failed before the instance's own system ran
  bool operator==(const drill_result&) const = default;
};
#define FIELDS_drill_result(F)                                                           \
  F(kind, Kind), F(outcome, Outcome), F(on, On), F(reason, Reason), F(remarks, Remarks), \
      F(up_ms, UpMs), F(behind_ms, BehindMs), F(passed_ms, PassedMs),                    \
      F(needs_operator, NeedsOperator, seventh, 1)

}  // namespace muster
