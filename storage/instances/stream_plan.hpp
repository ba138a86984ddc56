#pragma once
#include "schemas/records.hpp"

/// Plans a replica sync between two pools of a volume driver. Does no I/O.
namespace muster::instances {

/// A replica member reports what it has kept of interrupted syncs under names with this prefix. The
/// value is the checkpoint's state and, if the checkpoint is incomplete, a space and a resume
/// token.
inline constexpr std::string_view uncommitted_prefix = "uncommitted:";
inline std::string part_name_of(const std::string& reported) {
  return reported.substr(reported.starts_with(uncommitted_prefix) ? uncommitted_prefix.size() : 0);
}

struct missing_part {
  std::string name;
  std::string family;
  std::vector<std::string>
      history;  ///< the part's state, then its possible bases, the newest first
};

struct planned_stream {
  std::string name;  ///< the part that the stream creates on the replica member
  std::string family;
  std::string state;
  std::string base_state{};
  std::string resume_token{};
};

/// Returns the streams that create the missing parts, in the order of sending. Where the histories
/// of two parts branch, the common state is sent first, so shared data is sent and stored only
/// once.
/// @param remote the states of the replica member's parts, by name
std::vector<planned_stream> plan_streams(const std::vector<missing_part>& missing,
                                         const string_map& remote);

}  // namespace muster::instances
