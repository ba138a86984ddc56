#include "actors/raft/desks/read_desk.hpp"

namespace muster::raft {

read_desk::read_desk(incarnation started) : last_(numbers_of(started)) {}

void read_desk::ask(const read_ptr& read, const outlook& now, std::vector<read_tag>& asked) {
  if (now.is != quorum::heard) return read->answer(now.why);
  if (!now.leader) return waiting_.push_back(read);
  if (asked.empty()) asked.push_back({++last_});
  asked_[asked.back()].push_back(read);
}

void read_desk::ready(const read_ready& r) {
  const auto all = asked_.extract(r.tag);
  if (all.empty()) return;
  for (const auto& one : all.mapped())
    if (r.index <= applied_)
      one->answer(r.index);
    else
      indexed_.emplace(r.index, one);
}

void read_desk::refused(const read_refused& r) {
  const auto all = asked_.extract(r.tag);
  if (all.empty()) return;
  for (const auto& one : all.mapped())
    if (r.why.code == errc::busy)
      one->answer(r.why);
    else
      waiting_.push_back(one);
}

void read_desk::applied(log_index index) {
  applied_ = index;
  const auto end = indexed_.upper_bound(index);
  for (auto at = indexed_.begin(); at != end; ++at) at->second->answer(at->first);
  indexed_.erase(indexed_.begin(), end);
}

void read_desk::look(clock::time_point time, const outlook& now, std::vector<read_tag>& asked) {
  const auto ended = [&](const read_ptr& read) {
    if (now.is == quorum::heard && time < read->deadline) return false;
    read->answer(now.why.detail.empty()
                     ? fail(errc::no_quorum, "timed out waiting for the leader; try again")
                     : now.why);
    return true;
  };
  std::erase_if(waiting_, ended);
  for (auto& [tag, all] : asked_) std::erase_if(all, ended);
  std::erase_if(asked_, [](const auto& item) { return item.second.empty(); });
  std::erase_if(indexed_, [&](const auto& item) { return ended(item.second); });
  if (now.leader)
    for (const auto& read : std::exchange(waiting_, {})) ask(read, now, asked);
}

}  // namespace muster::raft
