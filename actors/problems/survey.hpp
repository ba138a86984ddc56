#pragma once
#include "actors/problems/problem.hpp"

#include <optional>

/// Finds the problems that no component reports, in what one member sees of the cluster at one
/// moment. Does no I/O.
namespace muster::problems {

struct late_replica {
  row_key instance{};
  std::string on{};  ///< the replica member; empty if no member can take the replica
  std::optional<std::uint64_t> age_ms{};
  std::string why{};
};

struct seen_member {
  member_id id{};
  std::string name{};
  std::string role{};     ///< leader, voter, stand-by, spare or joining
  std::string status{};   ///< as `incus cluster list` shows it
  std::string message{};  ///< as `incus cluster list` shows it
  bool is_voter = false;
  bool is_reachable = false;
  bool is_stalled = false;             ///< it answers, but accepts no log entries
  bool is_condemned = false;           ///< its state has diverged, and is being replaced
  bool differs = false;                ///< its state differs, and no majority confirms either state
  std::optional<std::uint64_t> lag{};  ///< in log entries; only the leader knows it
  std::optional<std::uint64_t> silent_ms{};  ///< since its last message
  unsigned times_lost = 0;                   ///< in the last ten minutes
  bool has_other_certificate = false;        ///< of the server that answers at its address
  std::int64_t certificate_days = 1000;      ///< negative after the expiry
  /// Whether the member has sent its report, from which the remaining fields come.
  bool has_answered = false;
  bool has_full_disk = false;
  std::string damage{};  ///< of its Raft log or its state; empty if both are intact
  std::string data_dir{};
  std::string actual_address{};  ///< the address that it listens on
  std::vector<std::string> hanging_pools{};
  std::vector<std::string> full_pools{};
  std::vector<late_replica> late_replicas{};
  std::vector<std::string> fenced_instances{};  ///< protected, and stopped for lack of a quorum

  [[nodiscard]] bool is_catching_up() const {
    return is_reachable && (role == "joining" || is_condemned || status == "Offline");
  }
};

struct seen_cluster {
  bool has_quorum = false;
  member_id by{};
  std::uint64_t at_ms = 0;
  std::uint64_t quorum_lost_ms = 0;  ///< 0 if unknown
  std::vector<seen_member> members{};
  std::int64_t certificate_days = 1000;    ///< of the certificate that clients are shown
  std::vector<member_id> without_files{};  ///< the owner of each instance that lacks its files

  [[nodiscard]] const seen_member* find(member_id id) const;
};

/// Returns the problems that the survey shows, the most urgent first.
std::vector<problem> surveyed_problems(const state_view& s, const seen_cluster& seen);
/// Returns whether the survey would have shown this problem if it existed. A problem does not end
/// because its member is silent.
bool would_be_seen(const state_view& s, const seen_cluster& seen, const subject& is);

}  // namespace muster::problems
