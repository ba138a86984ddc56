#include "actors/raft/core/invariants.hpp"
#include "actors/raft/core/raft_core.hpp"

#include <boost/test/unit_test.hpp>

#include <limits>
#include <random>

using namespace muster;
using namespace muster::raft;

namespace {

entry noop(std::uint64_t index, std::uint64_t term) {
  entry e;
  e.index = {index};
  e.term = {term};
  e.kind = entry_kind::noop;
  return e;
}

snapshot_meta snapshot_at(log_index index, raft_term term) {
  snapshot_meta meta;
  meta.index = index;
  meta.term = term;
  meta.members = {{{1}, {2}, {3}}, {}, {{4}}, {}};
  return meta;
}

/// A step in which nothing changes on member 1, the leader of term 3. Its log holds the entries 3
/// to 6, of which the last two are of its term. Entry 3 is committed.
struct valid_step {
  core_summary before{.self = {1},
                      .current_role = role::leader,
                      .leader = {1},
                      .hard = {{3}, {1}},
                      .last = {6},
                      .commit = {3},
                      .commit_term = {2},
                      .durable = {6},
                      .delivered = {3},
                      .applied = {3},
                      .configuration_index = {2},
                      .has_leader_state = true};
  core_summary after = before;
  raft::log entries{snapshot_at({2}, {1}), {noop(3, 2), noop(4, 2), noop(5, 3), noop(6, 3)}};
  output out;

  [[nodiscard]] std::string_view violated() const {
    return violated_invariant(before, after, entries, out);
  }
};

/// Returns member 1 of the voters 1, 2 and 3, with an empty log.
core new_member(bool has_diverged = false) {
  start_state start;
  start.hard.term = {10};
  start.snapshot = snapshot_at({}, {});
  start.condemned = has_diverged;
  return {settings{.self = {1}}, std::move(start)};
}

/// Generates inputs that no correct cluster would produce. Terms and indexes are close to the
/// member's own, so that the member does not ignore most of the messages.
class random_inputs {
public:
  random_inputs(const core& member, std::uint64_t seed) : member_(member), random_(seed) {}

  /// Returns the next input. Like the driver, it applies and compacts only up to `delivered`.
  input next(log_index delivered) {
    const auto& entries = member_.entries();
    switch (below(24)) {
      case 0:
        return propose{};
      case 1:
        return change_members{{}, members()};
      case 2:
        return raft::read{{random_()}};
      case 3:
        return transfer{peer()};
      case 4:
        return link_down{peer()};
      case 5:
        return applied{delivered};
      case 6:
        return compact{snapshot_at(delivered, term())};
      case 7:
        return snapshot();
      case 8:
      case 9:
        return durable{entries.last(), entries.last_term()};
      case 10:
      case 11:
      case 12:
        return tick{};
      default:
        return received{next_message()};
    }
  }

private:
  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }
  bool coin() { return below(2) == 0; }
  member_id peer() { return {2 + below(3)}; }
  /// Returns `value` or a neighbour. The neighbours of zero wrap around to the largest numbers.
  std::uint64_t near(std::uint64_t value) { return below(4) != 0 ? value : value + below(5) - 3; }
  raft_term term() { return {near(member_.hard().term.value)}; }
  log_index index() { return {near(member_.last_index().value)}; }

  configuration members() {
    configuration result;
    for (std::uint64_t id = 1; id <= 4; ++id)
      (id == 2 || coin() ? result.voters : result.spares).push_back({id});
    return result;
  }

  /// Returns a snapshot that is not older than the state. A leader's log contains the snapshot.
  input snapshot() {
    const auto at = member_.applied_index() + below(3);
    if (member_.role_now() != role::leader) return snapshot_installed{snapshot_at(at, term())};
    const auto held = std::min(at, member_.last_index());
    return snapshot_installed{snapshot_at(held, *member_.entries().term_at(held))};
  }

  /// Returns a request with consecutive entries, because the codec rejects any other.
  append_request append() {
    append_request request;
    request.previous_index = index();
    request.previous_term = member_.entries().term_at(request.previous_index).value_or(term());
    request.commit = index();
    for (std::uint64_t i = 1, count = below(4); i <= count; ++i) {
      auto& e = request.entries.emplace_back(noop(request.previous_index.value + i, term().value));
      if (below(4) != 0) continue;
      e.kind = entry_kind::configuration;
      e.members = std::make_shared<const configuration>(members());
    }
    return request;
  }

  message_body body() {
    switch (below(14)) {
      case 0:
        return vote_request{coin(), coin(), index(), term()};
      case 1:
        return append();
      case 2:
        return heartbeat{index(), below(9)};
      case 3:
        return heartbeat_response{below(9), {index(), below(3)}, coin()};
      case 4:
        return read_request{random_()};
      case 5:
        return read_response{random_(), coin(), index()};
      case 6:
        return snapshot_offer{snapshot_at(index(), term())};
      case 7:
        return timeout_now{};
      case 8:
      case 9:
      case 10:
        return append_response{coin(), index(), index(), index(), term()};
      default:
        return vote_response{coin(), below(4) != 0};
    }
  }

  /// Returns any message but one from a second leader of the term, which replication.cpp asserts.
  message next_message() {
    message m{peer(), member_.self(), term(), body()};
    if (std::holds_alternative<vote_response>(m.body) && member_.role_now() == role::pre_candidate)
      ++m.term.value;  // a granted pre-vote carries the next term
    if (std::holds_alternative<append_response>(m.body) && below(8) != 0)
      m.term = member_.hard().term;  // lets a leader stay in office until it commits
    const bool is_from_leader =
        std::holds_alternative<append_request>(m.body) || std::holds_alternative<heartbeat>(m.body);
    if (is_from_leader && member_.role_now() == role::leader && m.term == member_.hard().term)
      ++m.term.value;
    return m;
  }

  const core& member_;
  std::mt19937_64 random_;
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(step_invariants, valid_step)

BOOST_AUTO_TEST_CASE(valid_step_violates_nothing) { BOOST_TEST(violated() == ""); }

BOOST_AUTO_TEST_CASE(lower_term_is_detected) {
  before.hard.term = {4};
  BOOST_TEST(violated() == "the term must not decrease");
}

BOOST_AUTO_TEST_CASE(second_vote_in_a_term_is_detected) {
  before.hard.vote = {2};
  BOOST_TEST(violated() == "a vote must not change within a term");
}

BOOST_AUTO_TEST_CASE(unwritten_term_or_vote_is_detected) {
  for (const auto earlier : {hard_state{{2}, {1}}, hard_state{{3}, {}}}) {
    before.hard = earlier;
    out.hard = earlier;
    BOOST_TEST(violated() == "a new term or vote must be written to disk");
    out.hard = after.hard;
    BOOST_TEST(violated() == "");
  }
}

BOOST_AUTO_TEST_CASE(leader_with_a_damaged_log_is_detected) {
  before.hard.is_repairing = after.hard.is_repairing = true;
  BOOST_TEST(violated() == "a member that repairs its log must neither campaign, lead nor follow");
}

BOOST_AUTO_TEST_CASE(commit_index_beyond_the_log_is_detected) {
  after.commit = {7};
  BOOST_TEST(violated() == "the commit index must be within the log");
}

BOOST_AUTO_TEST_CASE(durable_index_beyond_the_log_is_detected) {
  after.durable = {7};
  BOOST_TEST(violated() == "the durable index must be within the log");
}

BOOST_AUTO_TEST_CASE(configuration_beyond_the_log_is_detected) {
  after.configuration_index = {7};
  BOOST_TEST(violated() == "the configuration must be within the log");
}

BOOST_AUTO_TEST_CASE(delivery_of_an_uncommitted_entry_is_detected) {
  after.delivered = {4};
  BOOST_TEST(violated() == "only committed entries may be delivered");
}

BOOST_AUTO_TEST_CASE(compaction_of_an_unapplied_entry_is_detected) {
  entries.compact(snapshot_at({4}, {2}));
  BOOST_TEST(violated() == "only applied entries may be compacted");
}

BOOST_AUTO_TEST_CASE(lower_commit_index_is_detected) {
  before.commit = {4};
  BOOST_TEST(violated() == "the commit index must not decrease");
}

BOOST_AUTO_TEST_CASE(replaced_committed_entry_is_detected) {
  before.commit_term = {1};
  BOOST_TEST(violated() == "a committed entry must not be replaced");
}

BOOST_AUTO_TEST_CASE(unwritten_entry_is_detected) {
  before.last = {5};
  BOOST_TEST(violated() == "a new end of the log must be written to disk");
  out.entries = {noop(6, 3)};
  BOOST_TEST(violated() == "");
}

BOOST_AUTO_TEST_CASE(mismatch_of_role_and_known_leader_is_detected) {
  after.leader = {2};
  BOOST_TEST(violated() == "a member must name itself as leader exactly while it leads");
  after.leader = {1};
  after.current_role = role::follower;
  BOOST_TEST(violated() == "a member must name itself as leader exactly while it leads");
}

BOOST_AUTO_TEST_CASE(leader_or_candidate_without_its_own_vote_is_detected) {
  before.hard.vote = after.hard.vote = {2};
  BOOST_TEST(violated() == "a candidate or leader must have voted for itself");
  after.current_role = role::candidate;
  after.leader = {};
  BOOST_TEST(violated() == "a candidate or leader must have voted for itself");
}

BOOST_AUTO_TEST_CASE(follower_with_leader_state_is_detected) {
  after.current_role = role::follower;
  after.leader = {};
  BOOST_TEST(violated() == "only a leader may hold leader state");
}

BOOST_AUTO_TEST_CASE(truncation_by_a_leader_is_detected) {
  before.last = {7};
  out.entries = {noop(6, 3)};
  BOOST_TEST(violated() == "a leader must not truncate its log");
}

BOOST_AUTO_TEST_CASE(leader_without_an_entry_of_its_term_is_detected) {
  before.hard.term = after.hard.term = {4};
  BOOST_TEST(violated() == "a leader's last entry must be of its own term");
}

BOOST_AUTO_TEST_CASE(commit_of_an_earlier_term_is_detected_unless_a_snapshot_caused_it) {
  after.commit = {4};
  BOOST_TEST(violated() == "a leader may commit by counting replicas only in its own term");
  after.applied = {4};
  BOOST_TEST(violated() == "");
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_CASE(follower_indexes_out_of_order_are_detected) {
  progress follower;
  follower.match = {6};
  follower.next = {7};
  BOOST_TEST(violated_invariant(follower, {6}) == "");
  BOOST_TEST(violated_invariant(follower, {5}) ==
             "a follower's next index must not skip past the log's end");
  follower.next = {6};
  BOOST_TEST(violated_invariant(follower, {6}) ==
             "a follower's match index must be below its next index");
}

// A violated invariant aborts the tests of this suite.
BOOST_AUTO_TEST_SUITE(unusual_inputs)

BOOST_AUTO_TEST_CASE(election_after_the_largest_term_does_not_abort) {
  const raft_term largest{std::numeric_limits<std::uint64_t>::max()};
  auto member = new_member();
  (void)member.step(received{{{2}, {1}, largest, heartbeat{}}});
  (void)member.step(received{{{2}, {1}, largest, timeout_now{}}});
  BOOST_CHECK(member.role_now() == role::candidate);
}

BOOST_AUTO_TEST_CASE(applied_report_that_overtakes_its_snapshot_does_not_abort) {
  auto member = new_member();
  (void)member.step(applied{{9}});
  BOOST_TEST(member.applied_index().value > member.commit_index().value);
  (void)member.step(snapshot_installed{snapshot_at({9}, {2})});
  BOOST_TEST(member.commit_index().value == 9U);
}

BOOST_AUTO_TEST_CASE(random_messages_do_not_abort) {
  int commits_as_leader = 0;
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {
    auto member = new_member(seed % 4 == 0);
    random_inputs inputs(member, seed);
    log_index delivered;
    for (int batch = 0; batch < 500; ++batch) {
      output out;
      for (int i = 0; i <= batch % 3; ++i) member.step(inputs.next(delivered), out);
      member.finish(out);
      if (out.committed.empty()) continue;
      delivered = out.committed.back().index;
      if (member.role_now() == role::leader) ++commits_as_leader;
    }
  }
  BOOST_TEST(commits_as_leader > 50);
}

BOOST_AUTO_TEST_SUITE_END()
