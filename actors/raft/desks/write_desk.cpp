#include "actors/raft/desks/write_desk.hpp"

namespace muster::raft {

namespace {

/// Of writes of others, so that none is taken for an own one.
constexpr std::uint64_t others_bit = 1ULL << 63;

failure unknown(const failure& why) {
  if (why.code != errc::no_quorum)
    return fail(errc::unknown_outcome, "The write may or may not have happened. " + why.detail);
  return fail(errc::unknown_outcome,
              "the quorum was lost while the write was in progress; it may or may not have "
              "happened: check before you retry");
}

}  // namespace

write_desk::write_desk(member_id self, incarnation started)
    : self_(self), numbers_(numbers_of(started)) {}

void write_desk::ask(write_ptr write, const outlook& now, write_orders& out) {
  const auto sequence = write->id.sequence;
  if (now.is != quorum::heard) return out.answers.push_back({sequence, now.why});
  auto& w = own_[sequence];
  w.write = std::move(write);
  send(w, now, out);
}

/// A write kept back here is in nobody's log.
void write_desk::send(open_write& w, const outlook& now, write_orders& out) const {
  if (w.is_under_way || !now.leader) return;
  w.is_under_way = true;
  w.to = now.leader;
  ++w.copies;
  out.copies.push_back({now.leader, {numbers_ + w.write->id.sequence}, w.write});
}

write_desk::own_writes::iterator write_desk::find(proposal_tag tag) {
  return tag.value < numbers_ ? own_.end() : own_.find(tag.value - numbers_);
}

void write_desk::not_sent(proposal_tag tag, bool is_full, write_orders& out) {
  const auto at = find(tag);
  if (at == own_.end()) return;
  auto& w = at->second;
  w.is_under_way = false;
  --w.copies;
  if (!is_full || w.may_be_in_a_log()) return;
  out.answers.push_back(
      {at->first,
       fail(errc::busy,
            "too many writes are being forwarded to the leader; nothing was changed, try again")});
  own_.erase(at);
}

void write_desk::refused_by(member_id peer, proposal_tag tag, const failure& why,
                            write_orders& out) {
  const auto at = find(tag);
  if (at == own_.end()) return;
  auto& w = at->second;
  ++w.refused;
  if (peer == w.to) w.is_under_way = false;
  if (w.may_be_in_a_log() || why.code == errc::not_leader) return;  // waits for one that takes it
  out.answers.push_back({at->first, why});
  own_.erase(at);
}

void write_desk::say_again() {
  for (auto& [sequence, w] : own_) w.is_under_way = false;
}

void write_desk::applied(const std::vector<std::uint64_t>& sequences) {
  for (const auto sequence : sequences) own_.erase(sequence);
}

std::optional<failure> write_desk::why_ended(const open_write& w, clock::time_point time,
                                             const outlook& now) {
  const bool is_late = w.write->deadline <= time;
  if (!w.may_be_in_a_log()) {
    if (now.is != quorum::heard) return now.why;
    if (!is_late) return std::nullopt;
    return fail(errc::no_quorum, "timed out waiting for a leader; nothing was changed, try again");
  }
  if (now.is == quorum::gone) return unknown(now.why);
  if (!is_late) return std::nullopt;
  return fail(errc::unknown_outcome,
              "timed out waiting for the commit: the write may or may not have happened; check "
              "before you retry");
}

void write_desk::look(clock::time_point time, const outlook& now, write_orders& out) {
  for (auto at = own_.begin(); at != own_.end();) {
    if (auto why = why_ended(at->second, time, now)) {
      out.answers.push_back({at->first, *std::move(why)});
      at = own_.erase(at);
      continue;
    }
    send(at->second, now, out);
    ++at;
  }
}

std::optional<proposal_tag> write_desk::take_over(member_id peer, std::uint64_t tag,
                                                  const outlook& now, write_orders& out) {
  if (now.leader != self_) {
    out.refusals.push_back(
        {peer, tag,
         fail(errc::not_leader,
              "the write was forwarded to a member that is not a leader with a quorum")});
    return std::nullopt;
  }
  const proposal_tag own{others_bit + numbers_ + ++last_other_};
  others_[own] = {peer, tag};
  return own;
}

void write_desk::refused(const proposal_refused& r, write_orders& out) {
  const auto other = others_.extract(r.tag);
  if (other.empty()) return refused_by(self_, r.tag, r.why, out);
  out.refusals.push_back({other.mapped().peer, other.mapped().tag, r.why});
}

}  // namespace muster::raft
