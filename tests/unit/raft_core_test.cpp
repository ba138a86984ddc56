#include "actors/raft/core/raft_core.hpp"

#include "actors/raft/append_pace.hpp"
#include "actors/raft/applied_reports.hpp"
#include "actors/raft/core/start.hpp"
#include "actors/raft/inbox.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::raft;

namespace {

configuration three_voters() {
  configuration c;
  c.voters = {{1}, {2}, {3}};
  return c;
}

snapshot_meta meta(std::uint64_t index, std::uint64_t term) {
  snapshot_meta m;
  m.index = {index};
  m.term = {term};
  m.members = three_voters();
  return m;
}

entry at(std::uint64_t index, std::uint64_t term) {
  entry e;
  e.index = {index};
  e.term = {term};
  e.kind = entry_kind::noop;
  return e;
}

/// Member 2 with entries 1..`last` of term 1, nothing committed.
core follower(std::uint64_t last) {
  start_state start;
  start.hard.term = {1};
  start.snapshot = meta(0, 0);
  for (std::uint64_t i = 1; i <= last; ++i) start.entries.push_back(at(i, 1));
  settings with;
  with.self = {2};
  return {with, std::move(start)};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(installed_snapshots)

BOOST_AUTO_TEST_CASE(leader_that_installs_a_snapshot_of_a_later_term_steps_down) {
  start_state start;
  start.snapshot = meta(0, 0);
  start.snapshot.members.voters = {{2}};
  settings with;
  with.self = {2};
  core c(with, std::move(start));
  for (int n = 0; n < 100 && c.role_now() != role::leader; ++n) (void)c.step(tick{});
  BOOST_REQUIRE(c.role_now() == role::leader);
  (void)c.step(snapshot_installed{meta(9, 5)});
  BOOST_CHECK(c.role_now() == role::follower);
  BOOST_TEST(c.status().term.value == 5U);
  BOOST_TEST(c.status().commit.value == 9U);
}

BOOST_AUTO_TEST_CASE(what_was_acknowledged_behind_a_snapshot_stays) {
  auto c = follower(8);
  const auto out = c.step(snapshot_installed{meta(5, 1)});
  BOOST_TEST(c.entries().last().value == 8U);
  BOOST_TEST(c.status().commit.value == 5U);
  BOOST_TEST(!out.begins_behind);
  BOOST_TEST(out.committed.empty());  // the state holds them
}

BOOST_AUTO_TEST_CASE(a_log_that_differs_gives_way) {
  auto c = follower(8);
  const auto out = c.step(snapshot_installed{meta(5, 2)});
  BOOST_TEST(c.entries().last().value == 5U);
  BOOST_REQUIRE(out.begins_behind);
  BOOST_TEST(out.begins_behind->index.value == 5U);
}

BOOST_AUTO_TEST_CASE(an_old_snapshot_changes_nothing) {
  auto c = follower(8);
  (void)c.step(snapshot_installed{meta(6, 1)});
  const auto out = c.step(snapshot_installed{meta(5, 1)});
  BOOST_TEST(c.status().commit.value == 6U);
  BOOST_TEST(!out.begins_behind);
}

BOOST_AUTO_TEST_CASE(leader_contradicts_only_committed_entries_even_after_their_compaction) {
  start_state start;
  start.hard.term = {2};
  start.snapshot = meta(10, 2);
  start.applied = {10};
  start.entries = {at(11, 2)};
  settings with;
  with.self = {2};
  const core member{with, std::move(start)};
  const auto contradicts = [&](std::uint64_t index, std::uint64_t term, std::vector<entry> entries) {
    append_request request;
    request.previous_index = {index};
    request.previous_term = {term};
    request.entries = std::move(entries);
    return member.contradicts_committed(request);
  };
  BOOST_TEST(!contradicts(0, 0, {at(1, 1)}));
  BOOST_TEST(!contradicts(9, 2, {at(10, 2), at(11, 3)}));
  BOOST_TEST(contradicts(9, 2, {at(10, 3)}));
  BOOST_TEST(contradicts(10, 1, {}));
  BOOST_TEST(contradicts(5, 3, {}));
}

BOOST_AUTO_TEST_CASE(a_start_finds_log_and_state_as_a_stop_at_any_point_left_them) {
  const std::vector<entry> log{at(4, 1), at(5, 2), at(6, 2)};
  struct row {
    snapshot_meta state;
    bool begins_anew;
    std::size_t kept;
  };
  for (const auto& [state, begins_anew, kept] :
       {row{meta(3, 1), false, 3}, row{meta(5, 2), false, 3}, row{meta(6, 2), false, 3},
        row{meta(5, 3), true, 0}, row{meta(9, 3), true, 0}}) {
    auto plan = plan_start({}, meta(3, 1), log, state);
    BOOST_TEST(!plan.is_state_lost);
    BOOST_TEST(plan.log_begins_anew == begins_anew);
    BOOST_TEST(plan.start.entries.size() == kept);
    BOOST_TEST(plan.start.applied.value == state.index.value);
  }
  const auto without_state = plan_start({}, meta(3, 1), log, meta(2, 1));
  BOOST_TEST((without_state.is_state_lost && without_state.start.condemned));
  BOOST_TEST(without_state.start.entries.size() == 3U);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(sole_voters)

BOOST_AUTO_TEST_CASE(nobody_hears_of_a_term_before_it_is_on_disk) {
  start_state start;
  start.hard.term = {1};
  start.snapshot = meta(0, 0);
  start.snapshot.members.voters = {{1}};
  start.snapshot.members.standbys = {{2}};
  settings with;
  with.self = {1};
  core c(with, std::move(start));
  const auto won = c.step(tick{1});
  BOOST_CHECK(c.status().now == role::leader);
  BOOST_TEST(won.messages.empty());
  BOOST_TEST(!won.messages_after_durable.empty());
  (void)c.step(durable{{1}, {2}});
  BOOST_TEST(!c.step(tick{2}).messages.empty());
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(lost_leaders)

namespace {

/// Member `self` of voters 1, 2, 3, of whom 3 leads.
core led_by_3(member_id self) {
  start_state start;
  start.hard.term = {1};
  start.snapshot = meta(0, 0);
  settings with;
  with.self = self;
  core c(with, std::move(start));
  (void)c.step(received{{{3}, self, {1}, heartbeat{}}});
  return c;
}

/// Ticks after its end until `self` asks for votes.
std::uint64_t waits(member_id self) {
  auto c = led_by_3(self);
  std::uint64_t ticks = 0;
  for (auto out = c.step(link_down{{3}}); out.messages.empty() && ticks < 20;)
    out = c.step(tick{++ticks});
  return ticks;
}

}  // namespace

/// Two that ask at once vote for themselves, and nobody leads before a whole timeout is over.
BOOST_AUTO_TEST_CASE(voters_campaign_one_after_the_other) {
  BOOST_TEST(waits({1}) == 0U);
  BOOST_TEST(waits({2}) == 2U);
}

/// Who has not noticed yet that the leader has ended refuses.
BOOST_AUTO_TEST_CASE(voters_that_refuse_are_asked_again_at_once) {
  auto c = led_by_3({1});
  BOOST_TEST(!c.step(link_down{{3}}).messages.empty());
  (void)c.step(received{{{2}, {1}, {1}, vote_response{true, false}}});
  BOOST_TEST(!c.step(tick{1}).messages.empty());
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(left_out_voters)

namespace {

/// Member 2 of voters 1, 2, 3; entry 2 leaves only voter 1.
core left_out(log_index applied) {
  start_state start;
  start.hard.term = {1};
  start.snapshot = meta(0, 0);
  auto last = at(2, 1);
  last.kind = entry_kind::configuration;
  configuration only;
  only.voters = {{1}};
  last.members = std::make_shared<const configuration>(only);
  start.entries = {at(1, 1), last};
  start.applied = applied;
  settings with;
  with.self = {2};
  return {with, std::move(start)};
}

bool campaigns(core& c) {
  for (std::uint64_t i = 0; i < 20; ++i)
    if (!c.step(tick{i}).messages.empty()) return true;
  return false;
}

}  // namespace

BOOST_AUTO_TEST_CASE(campaign_until_that_is_committed) {
  auto c = left_out({1});
  BOOST_TEST(campaigns(c));
  BOOST_TEST(c.hard().term.value == 1U);  // it asks first: its own vote does not count
  message yes{{1}, {2}, {2}, vote_response{true, true}};
  (void)c.step(received{yes});
  yes.body = vote_response{false, true};
  (void)c.step(received{yes});
  BOOST_CHECK(c.role_now() == role::leader);
  append_response all;
  all.match = {3};
  (void)c.step(received{{{1}, {2}, {2}, all}});
  BOOST_TEST(c.commit_index().value == 3U);
  BOOST_CHECK(c.role_now() == role::follower);
}

/// Voters 1 and 2; 2 has an uncommitted joint entry that counts learner 3, whose log is longer.
BOOST_AUTO_TEST_CASE(learners_with_a_longer_log_campaign_when_nobody_else_can) {
  start_state start;
  start.hard.term = {1};
  start.snapshot = meta(0, 0);
  start.snapshot.members.voters = {{1}, {2}};
  start.snapshot.members.standbys = {{3}};
  start.entries = {at(1, 1)};
  settings with;
  with.self = {3};
  core c(with, start);
  BOOST_TEST(!campaigns(c));
  std::uint64_t silence = 0;
  while (c.role_now() == role::follower && ++silence < 100) (void)c.step(tick{silence});
  BOOST_CHECK(c.role_now() == role::pre_candidate);
  start.applied = {1};  // all of its log is committed: nobody needs it
  core idle(with, std::move(start));
  for (std::uint64_t i = 0; i < 100; ++i) BOOST_TEST(idle.step(tick{i}).messages.empty());
}

BOOST_AUTO_TEST_CASE(rest_once_it_is) {
  auto c = left_out({2});
  BOOST_TEST(!campaigns(c));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_CASE(what_was_applied_before_a_crash_is_given_out_without_a_leader) {
  start_state start;
  start.hard.term = {3};
  start.snapshot = meta(0, 0);
  start.entries = {at(1, 1), at(2, 2), at(3, 2), at(4, 2)};
  start.applied = {1};
  BOOST_TEST(committed_by(start, {9}, {2}).value == 4U);  // the log's end had not reached the disk
  BOOST_TEST(committed_by(start, {3}, {3}).value == 1U);  // nor had what replaced these
  BOOST_TEST(committed_by(start, {}, {}).value == 1U);
  start.committed = committed_by(start, {3}, {2});
  settings with;
  with.self = {2};
  core c(with, std::move(start));
  const auto out = c.step(tick{1});
  BOOST_REQUIRE(out.committed.size() == 2U);
  BOOST_TEST(out.committed.back().index.value == 3U);
}

BOOST_AUTO_TEST_CASE(a_spare_that_rests_gets_at_once_what_is_awaited) {
  start_state start;
  start.snapshot = meta(0, 0);
  start.snapshot.members.voters = {{1}};
  start.snapshot.members.spares = {{2}};
  settings with;
  with.self = {1};
  with.spare_rest_ticks = 15;
  core c(with, std::move(start));
  (void)c.step(tick{1});
  BOOST_REQUIRE(c.role_now() == role::leader);
  const auto term = c.hard().term;
  (void)c.step(durable{{1}, term});
  append_response has_all;
  has_all.match = {1};
  (void)c.step(received{{{2}, {1}, term, has_all}});
  BOOST_TEST(c.step(propose{}).messages.empty());
  BOOST_TEST(c.step(durable{{2}, term}).messages.empty());
  const auto out = c.step(awaited{});
  BOOST_REQUIRE(out.messages.size() == 1U);
  const auto& sent = std::get<append_request>(out.messages.front().body);
  BOOST_TEST(sent.entries.size() == 1U);
  BOOST_TEST(sent.commit.value == 2U);
  BOOST_TEST(c.step(propose{}).messages.empty());  // and rests again
}

BOOST_AUTO_TEST_CASE(appends_follow_each_other_where_the_way_is_long) {
  using namespace std::chrono_literals;
  append_pace pace;
  append_pace::clock::time_point now;
  std::uint64_t last = 0;
  const auto commits = [&](int count, std::chrono::microseconds each, int slow_one_in = 1) {
    for (int i = 0; i < count; ++i) {
      pace.sent({++last}, now);
      now += i % slow_one_in == 0 ? each : 1ms;
      pace.committed({last - 1}, now);  // an older group does not end the way of this one
      pace.committed({last}, now);
    }
  };
  BOOST_TEST(pace.appends() == 1U);
  commits(31, 10ms);
  BOOST_TEST(pace.appends() == 1U);
  commits(1, 10ms);
  BOOST_TEST(pace.appends() == 4U);
  commits(32, 40ms, 2);  // a loaded machine is not a long way
  BOOST_TEST(pace.appends() == 1U);
  pace.sent({++last}, now);
  pace.forget();
  commits(32, 1ms);
  BOOST_TEST(pace.appends() == 1U);
}

BOOST_AUTO_TEST_CASE(whoever_writes_again_and_again_is_waited_for) {
  append_pace pace;
  BOOST_TEST(pace.next_group(1) == 1U);  // nobody else writes
  BOOST_TEST(pace.next_group(8) == 8U);
  BOOST_TEST(pace.next_group(3) == 7U);  // the others may still come
  for (int i = 0; i < 20; ++i) (void)pace.next_group(1);
  BOOST_TEST(pace.next_group(1) == 1U);
  BOOST_TEST(pace.patience().count() == 0);  // until it is known how long a commit takes
}

BOOST_AUTO_TEST_CASE(an_inbox_tells_once_that_enough_waits) {
  inbox<int> all;
  BOOST_TEST(all.put(1));
  BOOST_TEST(!all.put(2));
  BOOST_TEST(all.take(4).empty());
  BOOST_TEST(!all.put(3));
  BOOST_TEST(all.put(4));
  BOOST_TEST(all.take(4).size() == 4U);
  BOOST_TEST(all.put(5));  // and again at the first
  BOOST_TEST(all.take().size() == 1U);
}

BOOST_AUTO_TEST_CASE(what_was_applied_wakes_only_for_those_who_wait) {
  applied_reports all;
  BOOST_TEST(!all.put({{1}, {}, {}, false}));
  BOOST_TEST(all.put({{2}, {}, {}, true}));
  BOOST_TEST(all.take(true).size() == 2U);
  BOOST_TEST(all.put({{3}, {}, {}, false}));
  BOOST_TEST(all.take(false).size() == 1U);
}
