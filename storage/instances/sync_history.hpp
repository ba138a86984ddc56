#pragma once
#include "storage/instances/replicas_core.hpp"

#include <set>

/// Tells whether a sync on a replica was made from an instance's present files, or from a later
/// state that those files have lost in a rollback. Does no I/O.
///
/// Each run of the owner numbers its syncs in a new range, which begins after a random gap. Files
/// that were set back lack the later numbers, and their next range does not contain them either.
namespace muster::instances {

/// Lower numbers are times in milliseconds, from a cluster below format level 12.
inline constexpr std::uint64_t first_counted_sync = std::uint64_t{1} << 48;

struct sync_range {
  std::uint64_t first = 0;
  std::uint64_t last = 0;  ///< below `first` while no sync has used the range
  std::string tree{};
  bool operator==(const sync_range&) const = default;
};

struct sync_history {
  object_id of;
  /// A recorded move, failover or choice has replaced the files of all earlier generations.
  std::uint64_t since_generation = 0;
  std::uint64_t run = 0;  ///< identifies the run of musterd that has begun the last range
  std::vector<sync_range> ranges{};
  /// The replica members that could not be asked before the instance started.
  std::set<member_id> unverified{};
  bool operator==(const sync_history&) const = default;
};
std::string text_of(const sync_history& history);
/// @errors errc::corrupt
result<sync_history> parse_sync_history(std::string_view text);

/// Returns whether the files contain the replica's sync, or have replaced it by a recorded change.
/// @param files the lineage in the instance's record
bool includes_sync(const sync_history& history, const file_lineage& files,
                   const reported_replica& replica);
/// Appends a range whose numbers exceed all earlier numbers and `above`.
/// @param random determines the gap
void begin_sync_range(sync_history& history, const std::string& tree, std::uint64_t above,
                      std::uint64_t random);

}  // namespace muster::instances
