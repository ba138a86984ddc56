#include "actors/raft/core/raft_core.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::raft;

namespace {

constexpr member_id leader{1};
constexpr member_id self{2};
constexpr member_id third{3};
constexpr raft_term leader_term{4};

snapshot_meta snapshot_at(std::uint64_t index) {
  return {
      .index = {index},
      .term = leader_term,
      .stamp_ms = 0,
      .members = {.voters = {leader, self, third}, .outgoing = {}, .standbys = {}, .spares = {}}};
}

core core_of(const snapshot_meta& start, bool is_repairing) {
  start_state disk;
  disk.hard.is_repairing = is_repairing;
  disk.snapshot = start;
  disk.applied = start.index;
  return {{.self = self}, std::move(disk)};
}

bool sends_nothing(const output& out) {
  return out.messages.empty() && out.messages_after_durable.empty();
}

struct repairing_voter {
  core member = core_of(snapshot_at(5), true);

  output receive(member_id from, raft_term term, message_body body) {
    return member.step(received{{from, self, term, std::move(body)}});
  }
  output receive_heartbeat() { return receive(leader, leader_term, heartbeat{}); }
  /// Installs a snapshot with the notice, and returns the read that confirms the leader.
  message catch_up() {
    std::ignore = member.step(snapshot_installed{snapshot_at(9), true});
    const auto out = receive_heartbeat();
    BOOST_REQUIRE(out.messages.size() == 1U);
    return out.messages.front();
  }
  bool grants_vote(raft_term term) {
    const auto out = receive(third, term, vote_request{false, true, {100}, term});
    return !out.messages_after_durable.empty() &&
           std::get<vote_response>(out.messages_after_durable.back().body).granted;
  }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(log_repair, repairing_voter)

BOOST_AUTO_TEST_CASE(repairing_member_answers_no_message) {
  for (const auto& body : std::vector<message_body>{
           vote_request{true, false, {100}, {9}}, vote_request{false, true, {100}, {9}},
           append_request{{5}, leader_term, {5}, {}}, heartbeat{{5}, 7},
           snapshot_offer{snapshot_at(3)}, timeout_now{}, read_request{1}})
    for (const auto term : {raft_term{9}, raft_term{1}})
      BOOST_TEST(sends_nothing(receive(leader, term, body)));
  BOOST_TEST(member.is_repairing());
}

BOOST_AUTO_TEST_CASE(only_voter_with_a_damaged_log_never_leads) {
  auto alone = snapshot_at(5);
  alone.members.voters = {self};
  member = core_of(alone, true);
  for (int i = 0; i < 200; ++i) std::ignore = member.step(tick{});
  BOOST_CHECK(member.role_now() == role::follower);
}

BOOST_AUTO_TEST_CASE(member_submits_its_notice_and_then_fetches_a_newer_snapshot) {
  BOOST_CHECK(receive(leader, leader_term, heartbeat{{7}}).submit_repair_notice_to == leader);
  BOOST_TEST(!receive_heartbeat().fetch_snapshot);
  for (int i = 0; i < 2; ++i) std::ignore = member.step(tick{});
  BOOST_TEST(receive_heartbeat().fetch_snapshot.value_or(snapshot_meta{}).index.value == 8U);
}

BOOST_AUTO_TEST_CASE(snapshot_without_the_notice_does_not_end_the_repair) {
  BOOST_TEST(sends_nothing(member.step(snapshot_installed{snapshot_at(9), false})));
  BOOST_TEST(sends_nothing(receive_heartbeat()));
  std::ignore = receive(leader, leader_term, read_response{0, false, {9}});
  BOOST_TEST(member.is_repairing());
}

BOOST_AUTO_TEST_CASE(only_the_answer_to_its_own_uncounted_read_ends_the_repair) {
  const auto read = catch_up();
  BOOST_TEST(read.term.value == 0U);
  const auto tag = std::get<read_request>(read.body).tag;
  std::ignore = receive(leader, leader_term, read_response{tag + 1, false, {9}});
  std::ignore = receive(leader, leader_term, read_response{tag, true, {}});
  BOOST_TEST(member.is_repairing());
  const auto out = receive(leader, leader_term, read_response{tag, false, {9}});
  BOOST_CHECK((out.hard == hard_state{leader_term, self, false}));
  BOOST_CHECK(member.leader() == leader);
}

BOOST_AUTO_TEST_CASE(repaired_member_votes_only_after_the_term_of_the_confirmed_leader) {
  const auto tag = std::get<read_request>(catch_up().body).tag;
  std::ignore = receive(leader, {6}, read_response{tag, false, {9}});
  std::ignore = member.step(link_down{leader});
  BOOST_TEST(!grants_vote({5}));
  BOOST_TEST(!grants_vote({6}));
  BOOST_TEST(grants_vote({7}));
}

BOOST_AUTO_TEST_CASE(damage_that_a_running_member_finds_is_written_to_disk) {
  member = core_of(snapshot_at(5), false);
  BOOST_TEST(!sends_nothing(receive_heartbeat()));
  BOOST_TEST(member.step(log_damaged{}).hard.value_or(hard_state{}).is_repairing);
  BOOST_TEST(sends_nothing(receive_heartbeat()));
}

BOOST_AUTO_TEST_CASE(only_voter_hands_its_vote_to_no_member_that_is_silent_in_its_new_session) {
  auto two = snapshot_at(5);
  two.members = {.voters = {self}, .outgoing = {}, .standbys = {third}, .spares = {}};
  two.term = {};
  member = core_of(two, false);
  std::ignore = member.step(tick{});
  const auto term = member.hard().term;
  std::ignore = member.step(durable{{6}, term});
  append_response stored;
  stored.match = {6};
  std::ignore = receive(third, term, stored);
  std::ignore = member.step(link_up{third});
  const change_members hand_over{
      {}, {.voters = {third}, .outgoing = {}, .standbys = {self}, .spares = {}}};
  BOOST_TEST(member.step(hand_over).refused.size() == 1U);
  std::ignore = receive(third, term, stored);
  BOOST_TEST(member.step(hand_over).accepted.size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
