#include "actors/raft/core/raft_core.hpp"

#include <algorithm>
#include <limits>

/// The repair of a damaged log. The member may have forgotten votes and acknowledgements, so it
/// answers no message until it has fetched a snapshot with an entry that was committed without it.
/// The leader needs no support for this, and may run an earlier release.
/// docs/development/raft-core.md has the safety argument.
namespace muster::raft {

namespace {

/// The time that the leader gets to commit the notice before the member fetches a snapshot.
constexpr std::uint32_t notice_commit_ticks = 2;
/// The pause after a fetch doubles this often, because each attempt adds an entry to the log.
constexpr std::uint32_t fetch_pause_doublings_max = 4;

/// Returns an index that a leader's message shows to be committed; nothing for other messages.
std::optional<log_index> commit_index_in(const message& m) {
  if (const auto* append = std::get_if<append_request>(&m.body)) return append->commit;
  if (const auto* beat = std::get_if<heartbeat>(&m.body)) return beat->commit;
  if (const auto* offer = std::get_if<snapshot_offer>(&m.body)) return offer->meta.index;
  return std::nullopt;
}

}  // namespace

void core::on(const log_damaged&, output& out) {
  if (is_repairing()) return;
  become_follower(hard_.term, {}, out);
  hard_.is_repairing = true;
  out.hard = hard_;
  out.status_changed = true;
  repair_ = {};
}

/// A leader of an earlier term is also asked: this member is silent, and cannot depose that leader.
void core::receive_while_repairing(const message& m, output& out) {
  if (const auto* response = std::get_if<read_response>(&m.body)) {
    const bool is_awaited =
        repair_.next == repair_progress::step::confirm_leader && response->tag == repair_.read_tag;
    if (is_awaited && !response->refused) finish_repair(m, out);
    return;
  }
  const auto committed = commit_index_in(m);
  if (!committed) return;
  if (m.term > hard_.term) {
    set_hard(m.term, {}, out);
    repair_.ticks_to_next = repair_.fetches = 0;
  }
  if (repair_.ticks_to_next == 0) continue_repair(m.from, *committed, out);
}

void core::continue_repair(member_id leader, log_index committed, output& out) {
  switch (repair_.next) {
    case repair_progress::step::submit_notice:
      out.submit_repair_notice_to = leader;
      if (!repair_.older_than_notice) repair_.older_than_notice = committed;
      repair_.next = repair_progress::step::fetch_snapshot;
      repair_.ticks_to_next = notice_commit_ticks;
      return;
    case repair_progress::step::fetch_snapshot:
      // The leader may still keep older snapshots, which would be fetched in vain.
      out.fetch_snapshot.emplace().index =
          std::max({applied_, commit_, repair_.older_than_notice}) + 1;
      out.fetch_from = leader;
      repair_.next = repair_progress::step::submit_notice;
      repair_.fetches = std::min(repair_.fetches + 1, fetch_pause_doublings_max);
      repair_.ticks_to_next = with_.election_ticks << repair_.fetches;
      return;
    case repair_progress::step::confirm_leader:
      // A leader counts a request of its own term as the sender's confirmation, so the term is 0.
      out.messages.push_back({with_.self, leader, raft_term{}, read_request{repair_.read_tag}});
      repair_.ticks_to_next = with_.election_ticks;
      return;
  }
}

void core::note_repair_snapshot(bool has_notice) {
  repair_.ticks_to_next = 0;
  if (!has_notice) return;
  repair_.next = repair_progress::step::confirm_leader;
  // The tag is random, so that no response to an earlier run of this member matches.
  repair_.read_tag = chance(std::numeric_limits<std::uint64_t>::max());
}

/// A vote for itself keeps the member from voting for another member in the current term.
void core::finish_repair(const message& confirmation, output& out) {
  hard_.is_repairing = false;
  const bool keeps_vote = hard_.vote && hard_.term >= confirmation.term;
  set_hard(std::max(hard_.term, confirmation.term), keeps_vote ? hard_.vote : with_.self, out);
  out.status_changed = true;
  if (confirmation.term != hard_.term) return;
  hear_leader(confirmation, out);
  acknowledge_append(confirmation.from, commit_, out);
}

}  // namespace muster::raft
