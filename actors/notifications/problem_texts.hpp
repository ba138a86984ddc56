#pragma once
#include "actors/problems/problem.hpp"

/// Writes the messages about problems. Does no I/O.
namespace muster::notifications {

struct problem_text {
  std::string subject;
  std::string what_happened;
  std::string what_muster_did;
  std::string what_to_do;

  [[nodiscard]] std::string body() const {
    return "What happened:\n" + what_happened + "\n\nWhat muster did:\n" + what_muster_did +
           "\n\nWhat is left to do:\n" + what_to_do + "\n";
  }
};

/// What has become of the instances of a member that is down.
struct outage {
  std::vector<instance> failed_over;
  std::vector<instance> waiting;      ///< protected, but still on the member
  std::vector<instance> unprotected;  ///< should run, and stay on the member

  std::vector<instance> of_applications;
  std::vector<warning> explanations;  ///< say why the member is down
  std::uint64_t threshold_s = 0;      ///< `cluster.healing_threshold`
  bool has_failover = false;          ///< the member was declared lost

  static outage of(const state_view& s, const member& down);
  /// Returns whether all protected instances have failed over and have started.
  [[nodiscard]] bool is_settled() const;
};

problem_text describe_outage(const state_view& s, const member& down, const outage& instances);
problem_text describe_return(const state_view& s, member_id was_down);
/// @param warnings of one type
problem_text describe_warnings(const state_view& s, const std::vector<warning>& warnings);
std::string quorum_loss_subject(const std::string& member_name);
/// @param all the problems that the member sees without a quorum
problem_text describe_quorum_loss(const std::string& member_name,
                                  const std::vector<problems::problem>& all);

}  // namespace muster::notifications
