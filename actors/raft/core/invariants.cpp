#include "actors/raft/core/invariants.hpp"

#include "actors/raft/core/raft_core.hpp"

#include <limits>

namespace muster::raft {

namespace {

std::string_view check_hard_state(const hard_state& before, const hard_state& after,
                                  const output& out) {
  if (after == before) return {};
  // A peer can send the largest term, and the next election then wraps around to zero.
  const bool may_wrap = before.term.value == std::numeric_limits<std::uint64_t>::max();
  if (after.term < before.term && !may_wrap) return "the term must not decrease";
  if (after.term == before.term && before.vote && after.vote != before.vote)
    return "a vote must not change within a term";
  if (out.hard != after) return "a new term or vote must be written to disk";
  return {};
}

std::string_view check_indexes(const core_summary& after, const log& entries) {
  if (after.commit > after.last) return "the commit index must be within the log";
  if (after.durable > after.last) return "the durable index must be within the log";
  if (after.configuration_index > after.last) return "the configuration must be within the log";
  if (after.delivered > after.commit) return "only committed entries may be delivered";
  if (entries.start().index > after.applied) return "only applied entries may be compacted";
  return {};
}

/// Returns the index at which the log on disk ends after the write in `out`, if that changes it.
std::optional<log_index> end_of_write(const output& out) {
  if (!out.entries.empty()) return out.entries.back().index;
  if (out.begins_behind) return out.begins_behind->index;
  return std::nullopt;
}

std::string_view check_log_changes(const core_summary& before, const core_summary& after,
                                   const log& entries, const output& out) {
  if (after.commit < before.commit) return "the commit index must not decrease";
  if (before.commit > entries.start().index && entries.term_at(before.commit) != before.commit_term)
    return "a committed entry must not be replaced";
  if (after.last != before.last && end_of_write(out) != after.last)
    return "a new end of the log must be written to disk";
  return {};
}

std::string_view check_role(const core_summary& after) {
  const bool is_leader = after.current_role == role::leader;
  if (is_leader != (after.leader == after.self))
    return "a member must name itself as leader exactly while it leads";
  if ((is_leader || after.current_role == role::candidate) && after.hard.vote != after.self)
    return "a candidate or leader must have voted for itself";
  if (after.hard.is_repairing && (after.current_role != role::follower || after.leader))
    return "a member that repairs its log must neither campaign, lead nor follow";
  if (!is_leader && after.has_leader_state) return "only a leader may hold leader state";
  return {};
}

std::string_view check_leader(const core_summary& before, const core_summary& after,
                              const log& entries) {
  if (after.current_role != role::leader) return {};
  if (after.last < before.last) return "a leader must not truncate its log";
  if (after.last > entries.start().index && entries.last_term() != after.hard.term)
    return "a leader's last entry must be of its own term";
  // An installed snapshot may commit an entry of any term, but also raises the applied index.
  const bool counted_replicas = after.commit > before.commit && after.commit > after.applied;
  if (counted_replicas && after.commit_term != after.hard.term)
    return "a leader may commit by counting replicas only in its own term";
  return {};
}

}  // namespace

std::string_view violated_invariant(const core_summary& before, const core_summary& after,
                                    const log& entries, const output& out) {
  for (const auto violated :
       {check_hard_state(before.hard, after.hard, out), check_indexes(after, entries),
        check_log_changes(before, after, entries, out), check_role(after),
        check_leader(before, after, entries)})
    if (!violated.empty()) return violated;
  return {};
}

std::string_view violated_invariant(const progress& follower, log_index last) {
  if (follower.match >= follower.next)
    return "a follower's match index must be below its next index";
  if (follower.next > last + 1) return "a follower's next index must not skip past the log's end";
  return {};
}

core_summary core::summary() const {
  return {.self = with_.self,
          .current_role = role_,
          .leader = leader_,
          .hard = hard_,
          .last = log_.last(),
          .commit = commit_,
          .commit_term = log_.term_at(commit_).value_or(raft_term{}),
          .durable = durable_,
          .delivered = given_,
          .applied = applied_,
          .configuration_index = members_index_,
          .has_leader_state = !progress_.empty() || !reads_.empty() || transfer_to_};
}

void core::ensure_step_invariants(const core_summary& before, const output& out) const {
  const auto violated = violated_invariant(before, summary(), log_, out);
  MUSTER_ENSURE(violated.empty(), violated);
}

void core::ensure_progress_invariants() const {
  const auto last = log_.last();
  for (const auto& [id, follower] : progress_) {
    const auto violated = violated_invariant(follower, last);
    MUSTER_ENSURE(violated.empty(), violated);
  }
}

}  // namespace muster::raft
