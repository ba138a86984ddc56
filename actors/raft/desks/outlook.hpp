#pragma once
#include "actors/raft/core/raft_core.hpp"
#include "schemas/basic/result.hpp"

#include <chrono>
#include <functional>
#include <set>
#include <string>

namespace muster::raft {

using clock = std::chrono::steady_clock;

/// Numbers that a process gives out begin here: no other life of it repeats them.
constexpr std::uint64_t numbers_of(incarnation started) { return started.value << 40; }

/// Whether a quorum is heard of: lost for longer than anybody waits for it, or for twice as long.
enum class quorum : std::uint8_t { heard, lost, gone };

/// What can be asked of the log now, as far as this member knows.
struct outlook {
  member_id leader;  ///< whom to ask; none: it is not known, not reached, or reaches no quorum
  quorum is = quorum::heard;
  failure why;  ///< for whoever is refused; empty while there is a leader to ask
};

/// What is said while the state of a member is wrong.
failure condemned_failure();

/// @param sessions members that are reached. @param name_of a member, for sentences.
/// @param since_voter_connected the age of the newest connection to a voter
outlook look_out(const core& c, const std::set<member_id>& sessions,
                 std::chrono::milliseconds tick_period,
                 const std::function<std::string(member_id)>& name_of,
                 clock::duration since_voter_connected = clock::duration::max());

}  // namespace muster::raft
