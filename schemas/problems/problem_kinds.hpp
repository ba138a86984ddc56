#pragma once
#include <cstdint>
#include <span>
#include <string_view>

/// The table of everything that can be wrong with a cluster. The rows are in kinds.inc, from which
/// docs/reference/problems.md is generated.
namespace muster::problems {

enum class impact : std::uint8_t {
  degrades,  ///< makes the cluster degraded, and is reported to the operator
  by_cause,  ///< as `degrades`, unless a restricted project can remove the cause by itself
  advisory,  ///< recommends something, and reports no fault
};

/// Where the problems of a kind come from, and how they end.
enum class source : std::uint8_t {
  lasting,   ///< a component raises a warning, and resolves the warning when the cause is gone
  event,     ///< something has happened; the problem ends when its warning is acknowledged
  repair,    ///< muster has already removed the cause, and resolves the warning at once
  surveyed,  ///< seen in a survey of the cluster, and stored as a warning after the kind's delay
  unstored,  ///< lasts only while nothing can be stored
};

/// Whether the message about a member that is down also explains the problems of a kind.
enum class outage_relation : std::uint8_t {
  independent,
  part,        ///< that message describes the problem
  follows,     ///< the problem is to be expected for as long as a member is down
  may_follow,  ///< the beginning of an outage is one of several causes
  transient,   ///< an outage explains the problem only for a short time
};

enum class kind : std::uint8_t {
#define SECTION(title)
#define KIND(name, ...) name,
#include "schemas/problems/kinds.inc"
#undef KIND
#undef SECTION
};

struct kind_row {
  kind id;
  std::string_view name;
  std::string_view warning_type;  ///< empty for `source::unstored`
  std::string_view title;
  impact effect;
  source origin;
  unsigned delay_s;  ///< how long a surveyed problem must last before it is stored
  outage_relation outage;
  std::string_view action;  ///< what muster does about the problem
  std::string_view step;    ///< what a person does next
  /// The command of `step`. Both may contain {name}, {member}, {uuid}, and {project} for the option
  /// that names a project other than the default project.
  std::string_view command;
};

std::span<const kind_row> all_kinds();
const kind_row& row_of(kind id);
/// Returns `kind::other` for a type that this build does not know.
const kind_row& kind_of_warning(std::string_view type);

}  // namespace muster::problems
