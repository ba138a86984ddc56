#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/basic/strong.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Replicas: copies of an instance's files on other members, brought up to date round by round.
/// What is decided about them. Pure.
namespace muster::instances {

/// What an instance goes on writing to. Another line begins when it gets another owner, or other
/// files: a round of one says nothing of the next.
struct file_line {
  std::uint64_t generation = 0;
  std::string tree;  ///< as in its record
  bool operator==(const file_line&) const = default;
};

/// A custom volume that goes with its instance.
struct round_volume {
  std::uint64_t id = 0;                  ///< of its record
  std::string uuid;                      ///< of its folder with the owner
  std::vector<std::string> snapshots{};  ///< uuids, in the order of their making
  bool operator==(const round_volume&) const = default;
};

/// All files of an instance at one moment, as its owner says them. Lies with the holder as `round`,
/// and counts from then on.
struct round_note {
  std::string cluster;   ///< uuid
  std::string instance;  ///< uuid
  file_line of;
  std::uint64_t number = 0;              ///< rises within a generation, whatever clocks say
  std::string layout;                    ///< overlay or copy
  std::string folder;                    ///< of its directory, with its own files
  std::vector<std::string> snapshots{};  ///< uuids, in the order of their making
  std::vector<round_volume> volumes{};
  std::uint64_t coming = 0;   ///< how many of its parts follow, on their way
  std::uint64_t came_ms = 0;  ///< when it began to come, by the holder's clock
  std::string base{};         ///< for a mirror: the mark that it has before
  std::string mark{};         ///< and afterwards; empty: it is a round of subvolumes
  bool is_ahead = false;      ///< of a move: its files are not of one moment, and it never counts
  /// Fingerprint of the base image. Empty if none is needed, or if an older build wrote the note.
  std::string image{};
  bool operator==(const round_note&) const = default;
};
/// Ends with `round_end`.
std::string text_of(const round_note& note);
inline constexpr std::string_view round_end = "end\n";
/// @errors errc::corrupt
result<round_note> read_round(std::string_view text);

/// How its parts are called with the owner and with each holder: a subvolume each.
std::string own_part(const round_note& note);
std::string snapshot_part(const std::string& uuid);
std::string volume_part(const round_note& note, std::uint64_t volume);
std::vector<std::string> parts_of(const round_note& note);
/// Uuids of all, also of volumes.
std::vector<std::string> snapshots_in(const round_note& note);
struct round_number {
  std::uint64_t generation = 0;
  std::uint64_t number = 0;
  auto operator<=>(const round_number&) const = default;
};
/// Of a part with the instance's own files, or with those of a volume; none: it is a snapshot, or
/// something else.
std::optional<round_number> number_of_part(const std::string& name, std::uint64_t volume = 0);

/// Parts that are sent as what differs from one that both have.
struct part_chain {
  std::uint64_t volume = 0;            ///< 0: the instance's own
  std::vector<std::string> snapshots;  ///< in the order of their making
  std::string last;                    ///< what goes on changing
};
std::vector<part_chain> chains_of(const round_note& note);

/// A folder of a mirror. Its name stays from round to round.
struct mirror_part {
  std::string name;
  std::string folder;  ///< with the owner: in the instance's directory, or among the volumes
  bool is_volume = false;
  bool is_snapshot = false;
};
/// Snapshots first: the rest changes while they are read.
std::vector<mirror_part> mirror_parts(const round_note& note);

/// A holder: whether a round may take the place of the one that it has. What a former owner had
/// sent may come late.
bool may_follow(const std::optional<round_note>& held, const round_note& next);

/// What a holder says that it has whole.
struct held_replica {
  member_id on;
  file_line of;
  std::uint64_t number = 0;
  std::uint64_t age_ms = 0;
};

/// What a holder may have, as far as its owner knows; none: it has not been asked yet.
using may_have = std::optional<std::vector<std::string>>;
/// An owner: parts that no holder needs any more to get only what has changed.
/// @param have all that lie here. @param snapshots that the instance and its volumes have
std::vector<std::string> spare_parts(const std::vector<std::string>& have,
                                     const std::vector<std::string>& snapshots,
                                     const std::map<member_id, may_have>& told);

/// A member that has a replica and is no holder any more.
struct former_holder {
  bool is_wanted = true;         ///< somebody is to have replicas
  bool is_owner_online = false;  ///< else this may be all that is left
  std::size_t seeded = 0;        ///< others that have a whole one
};
bool may_drop_replica(const former_holder& here);

struct holder_now {
  member_id id;
  bool is_able = true;     ///< it is there, or has not been away for long, and in service
  bool is_home = false;    ///< the instance goes back to it
  bool is_seeded = false;  ///< it has a whole replica
};
struct holder_to_be {
  member_id id;
  bool is_apart = false;     ///< in another failure domain than the owner
  std::size_t replicas = 0;  ///< that it has already
};
/// Leader: who is to have replicas from now on. @param others that could, the best first
std::vector<member_id> choose_holders(std::size_t wanted, const std::vector<holder_now>& now,
                                      std::vector<holder_to_be> others);
/// How many more would be asked for.
std::size_t holders_missing(std::size_t wanted, const std::vector<holder_now>& now);

}  // namespace muster::instances
