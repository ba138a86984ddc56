#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// How a cluster is, in a word, and why. Pure.
namespace muster::http {

struct seen_member {
  std::string name;
  std::string role;     ///< leader, voter, stand-by, spare or joining
  std::string status;   ///< as `incus cluster list` shows it
  std::string message;  ///< the same
  bool is_voter = false;
  bool is_reachable = false;
  bool is_condemned = false;           ///< its state is wrong and being replaced
  bool differs = false;                ///< and nobody can tell who is right
  std::optional<std::uint64_t> lag;    ///< entries; none: only the leader knows
  unsigned times_lost = 0;             ///< in the last ten minutes
  bool has_other_certificate = false;  ///< whoever answers at its address
  bool has_full_disk = false;
  std::vector<std::string> hanging_pools{};
  std::uint64_t without_files = 0;  ///< instances whose files are not there
  std::string one_without_files{};  ///< arguments of the incus client that name such an instance
  std::string its_directory{};      ///< where that instance's files belong, in the data directory
  std::string data_dir{};           ///< empty if the member has not reported it
  std::string recorded_address{};   ///< the address in the cluster's records
  std::string actual_address{};     ///< the address that it listens on; empty if not reported
  std::int64_t days_left = 1000;    ///< of its own certificate; below 0: it has ended
  bool is_stalled = false;          ///< it answers, but accepts no log entries
  /// It is here, and has not got everything yet.
  [[nodiscard]] bool is_catching_up() const {
    return is_reachable && (role == "joining" || is_condemned || status == "Offline");
  }
};

struct seen_cluster {
  bool has_quorum = false;
  std::vector<seen_member> members;
  std::vector<std::string> warnings;  ///< that nobody has acknowledged
  std::int64_t days_left = 1000;      ///< of the certificate that clients are shown
};

struct verdict {
  std::string state;  ///< well, degraded or no quorum
  std::vector<std::string> reasons;
  std::uint64_t voters = 0;
  std::uint64_t needed = 0;  ///< voters that must reach each other
  std::uint64_t reachable = 0;
  std::uint64_t may_fail = 0;  ///< voters, before writes end
};
verdict judge(const seen_cluster& c);

}  // namespace muster::http
