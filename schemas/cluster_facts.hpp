#pragma once
#include "schemas/records.hpp"

#include <chrono>

namespace muster {

/// The numbers of voters and stand-bys that the cluster should have.
struct role_targets {
  std::size_t voters_max = 3;
  std::size_t standbys_max = 2;
  bool operator==(const role_targets&) const = default;
};

struct member_facts {
  member_id id;
  std::string name;
  std::string failure_domain;
  std::string role;  ///< as noted in member_standing
  bool is_offline = false;
  bool is_clock_off = false;     ///< there is a warning that its clock differs from the leader's
  std::uint32_t level = 0;       ///< the format level of the member's build; 0: not reported
  log_index certificate_missed;  ///< when the member was warned that it lacks the cluster
                                 ///< certificate; 0: it has the certificate
  bool is_drained = false;       ///< the member is evacuated, or being evacuated or restored
  bool owes = false;             ///< the member has not set up all pools and networks yet
  bool is_stalled = false;       ///< there is a warning that it does not accept log entries
  bool is_witness = false;
  bool is_database_client = false;
  bool is_event_hub = false;
  bool operator==(const member_facts&) const = default;
};

/// The part of the cluster state that decides on roles, health and elections. It is recomputed when
/// its records change, so that Raft never reads the store.
struct cluster_facts {
  std::vector<member_facts> members;  ///< by id
  std::uint32_t level = 1;            ///< that the cluster acts at
  role_targets roles;
  std::chrono::milliseconds election_timeout{};
  std::chrono::milliseconds offline_threshold{};
  bool holds_level = false;  ///< `cluster.hold_format`

  [[nodiscard]] const member_facts* find(member_id id) const;
  /// Returns whether the cluster is so large that spare members connect only to voters and
  /// stand-bys.
  [[nodiscard]] bool is_large() const;
  /// Returns the members that pass on events, sorted by id: those with the role `event-hub`, if
  /// there are at least two and the format level permits it.
  [[nodiscard]] std::vector<member_id> event_hubs() const;
};

}  // namespace muster
