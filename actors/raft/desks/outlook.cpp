#include "actors/raft/desks/outlook.hpp"

#include "actors/raft/core/quorum.hpp"
#include "schemas/basic/limits.hpp"

#include <algorithm>

namespace muster::raft {

namespace {

struct reach {
  const core& c;
  const std::set<member_id>& sessions;

  [[nodiscard]] bool has(member_id id) const { return id == c.self() || sessions.contains(id); }
  [[nodiscard]] bool has_majority(const std::vector<member_id>& voters) const {
    const auto count =
        std::count_if(voters.begin(), voters.end(), [&](member_id v) { return has(v); });
    return voters.empty() || static_cast<std::size_t>(count) * 2 > voters.size();
  }
  /// A leader that cannot commit is no use: what it is asked would stay open.
  [[nodiscard]] bool has_leader() const {
    if (c.leader() != c.self()) return has(c.leader());
    return has_majority(c.members().voters) && has_majority(c.members().outgoing);
  }
};

failure no_quorum(const reach& r, const std::function<std::string(member_id)>& name_of) {
  const auto& voters = deciding_voters(r.c.members(), [&](member_id id) { return r.has(id); });
  std::string needed;
  std::string reached;
  std::size_t count = 0;
  for (const auto v : voters) {
    needed += (needed.empty() ? "" : ", ") + name_of(v);
    if (!r.has(v)) continue;
    reached += (reached.empty() ? "" : ", ") + name_of(v);
    ++count;
  }
  const char* advice = count > voters.size() / 2
                           ? "No leader answers yet. Try again, and check the network and the load "
                             "of the voters if this lasts"
                           : "Start the missing members and try again";
  return fail(errc::no_quorum,
              "No quorum: " + std::to_string(voters.size() / 2 + 1) + " of the voters " + needed +
                  " are needed, " + std::to_string(count) + " reachable (" +
                  (reached.empty() ? "none" : reached) + "); nothing was changed. " + advice);
}

}  // namespace

failure condemned_failure() {
  return fail(
      errc::unavailable,
      "The state of this member differs from that of most voters. It serves no requests until its "
      "state has been replaced with the leader's, which happens automatically. Use another member");
}

outlook look_out(const core& c, const std::set<member_id>& sessions,
                 std::chrono::milliseconds tick_period,
                 const std::function<std::string(member_id)>& name_of,
                 clock::duration since_voter_connected) {
  const reach r{c, sessions};
  const auto silence = c.ticks_silent() * tick_period;
  const auto silence_max = std::max<std::chrono::milliseconds>(limits::quorum_silence_max,
                                                               c.election_ticks() * tick_period);
  outlook now;
  if (r.has_leader()) now.leader = c.leader();
  if (c.is_repairing())
    return {{},
            quorum::gone,
            fail(errc::unavailable, "This member is repairing its Raft log. Use another member")};
  // Its log is right: it may still lead others.
  if (c.is_condemned()) return {now.leader, quorum::gone, condemned_failure()};
  // After voters reconnect, requests wait for the election instead of failing at once.
  const bool is_electing = since_voter_connected < 3 * silence_max &&
                           r.has_majority(c.members().voters) &&
                           r.has_majority(c.members().outgoing);
  if (silence > silence_max && !is_electing)
    now.is = silence > 2 * silence_max ? quorum::gone : quorum::lost;
  if (!now.leader || now.is != quorum::heard) now.why = no_quorum(r, name_of);
  return now;
}

}  // namespace muster::raft
