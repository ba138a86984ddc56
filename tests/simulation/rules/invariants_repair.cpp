#include "tests/simulation/rules/invariants.hpp"

namespace muster::simulation {

/// The member's term and votes start again from its disk. The rules that span members, such as
/// `election_safety` and `leader_completeness`, still apply in full.
void invariants::lost_log(member_id id) {
  forget_untold_terms(id, durable_[id].term);
  for (auto& [term, votes] : votes_)
    if (const auto vote = votes.extract(id)) forgotten_votes_.emplace(term, id, vote.mapped());
  durable_[id] = disks_.at(id)->hard();
  damaged_at_check_[id] = checks_;
}

void invariants::repairing_member_is_silent(member_id id, const raft::core& c,
                                            const raft::message& m) {
  const bool is_uncounted_read = std::holds_alternative<raft::read_request>(m.body) && !m.term;
  if (c.is_repairing() && !is_uncounted_read)
    fail("repairing_member_is_silent", told(id) + " sends a message that a quorum may count");
}

void invariants::repair_ends_with_a_new_entry(const step& s) {
  if (!s.before.is_repairing || s.now.is_repairing) return;
  const auto term = s.core.entries().term_at(s.now.commit).value_or(raft_term{});
  const auto entry = written_.find(entry_key(s.now.commit, term));
  if (entry == written_.end() || entry->second.at_check <= damaged_at_check_[s.id])
    fail("repair_ends_with_a_new_entry",
         told(s.id) + " has no committed entry that was created after the damage");
  if (!s.core.hard().vote || s.now.term < term)
    fail("repair_ends_with_a_new_entry", told(s.id) + " may vote in a term that has begun");
}

}  // namespace muster::simulation
