#include "actors/raft/desks/log_desk.hpp"
#include "actors/raft/desks/log_keeping.hpp"
#include "actors/raft/desks/read_desk.hpp"
#include "actors/raft/desks/role_desk.hpp"
#include "actors/raft/desks/stamp_clock.hpp"
#include "actors/raft/desks/write_desk.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::raft;
using std::chrono::milliseconds;

namespace {

constexpr member_id self{1};
constexpr member_id other{2};
constexpr member_id third{3};

clock::time_point at(int ms) { return clock::time_point(milliseconds(ms)); }

outlook led_by(member_id id) { return {id, quorum::heard, {}}; }
outlook without(quorum is, errc why = errc::no_quorum) { return {{}, is, fail(why, "why")}; }

write_ptr write_of(std::uint64_t sequence, int deadline_ms = 10'000) {
  return std::make_shared<pending_write>(pending_write{{self, {1}, sequence}, {}, at(deadline_ms)});
}

/// One own write, and what is done with it: each step is a letter.
///   a asked while 2 leads     s said again, 2 leads     t said again, 3 leads
///   b 2 refuses: busy         n 2 refuses: not leader   c 3 refuses: busy
///   f its copy did not leave: the window is full        x … there is no session
///   q the quorum is lost      g … for long              d its deadline has come
struct one_write {
  write_desk desk{self, {7}};
  write_orders orders;

  void done(char letter) {
    const proposal_tag tag{numbers_of({7}) + 1};
    const auto again = [&](member_id leader) {
      desk.say_again();
      desk.look(at(1), led_by(leader), orders);
    };
    switch (letter) {
      case 'a':
        return desk.ask(write_of(1), led_by(other), orders);
      case 's':
        return again(other);
      case 't':
        return again(third);
      case 'b':
        return desk.refused_by(other, tag, fail(errc::busy, ""), orders);
      case 'n':
        return desk.refused_by(other, tag, fail(errc::not_leader, ""), orders);
      case 'c':
        return desk.refused_by(third, tag, fail(errc::busy, ""), orders);
      case 'f':
        return desk.not_sent(tag, true, orders);
      case 'x':
        return desk.not_sent(tag, false, orders);
      case 'q':
        return desk.look(at(1), without(quorum::lost), orders);
      case 'g':
        return desk.look(at(1), without(quorum::gone), orders);
      case 'd':
        return desk.look(at(20'000), led_by(other), orders);
      default:
        BOOST_FAIL("no such letter");
    }
  }
};

read_ptr read_into(std::vector<result<log_index>>& answers, int deadline_ms = 900) {
  return std::make_shared<pending_read>(
      at(deadline_ms), [&](result<log_index> r) { answers.push_back(std::move(r)); });
}

configuration voters(std::initializer_list<std::uint64_t> ids) {
  configuration c;
  for (const auto id : ids) c.voters.push_back({id});
  return c;
}

snapshot_meta meta(std::uint64_t index) {
  snapshot_meta m;
  m.index = {index};
  m.term = {1};
  return m;
}

std::vector<entry> entries(std::uint64_t first, std::uint64_t last) {
  std::vector<entry> all;
  for (auto i = first; i <= last; ++i) {
    entry e;
    e.index = {i};
    e.term = {1};
    all.push_back(e);
  }
  return all;
}

core member_of(const configuration& members) {
  settings with;
  with.self = self;
  start_state start;
  start.hard.term = {1};
  start.snapshot.members = members;
  return {with, std::move(start)};
}

core leader_of_one() {
  auto c = member_of(voters({1}));
  for (int i = 0; i < 5; ++i) (void)c.step(tick{1});
  (void)c.step(durable{c.last_index(), c.hard().term});
  return c;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(write_desks)

/// What is told as not done must not be in any log; all else is unknown.
BOOST_AUTO_TEST_CASE(a_write_is_refused_only_if_no_copy_can_be_in_a_log) {
  const struct {
    const char* steps;
    std::size_t copies;
    std::optional<errc> told;
  } cases[] = {
      {"a", 1, {}},
      {"as", 2, {}},
      {"ab", 1, errc::busy},
      {"an", 1, {}},  // waits for a leader that takes it
      {"ans", 2, {}},
      {"ansb", 2, errc::busy},  // both copies were refused
      {"asb", 2, {}},           // the first may be in a log
      {"atb", 2, {}},           // 3 has the other
      {"atbc", 2, errc::busy},
      {"atcd", 2, errc::unknown_outcome},
      {"af", 1, errc::busy},
      {"ax", 1, {}},
      {"axs", 2, {}},
      {"asf", 2, {}},  // the first may be in a log
      {"aq", 1, {}},   // the quorum may come back
      {"ag", 1, errc::unknown_outcome},
      {"anq", 1, errc::no_quorum},
      {"and", 1, errc::no_quorum},
      {"axd", 1, errc::no_quorum},
      {"ad", 1, errc::unknown_outcome},
      {"abb", 1, errc::busy},  // told once
  };
  for (const auto& c : cases) {
    one_write w;
    for (const auto* step = c.steps; *step; ++step) w.done(*step);
    BOOST_TEST(w.orders.copies.size() == c.copies, c.steps);
    BOOST_REQUIRE_MESSAGE(w.orders.answers.size() == (c.told ? 1U : 0U), c.steps);
    if (c.told) BOOST_CHECK_MESSAGE(w.orders.answers[0].why.code == *c.told, c.steps);
    BOOST_TEST(w.desk.has_own() == !c.told, c.steps);
  }
}

BOOST_AUTO_TEST_CASE(without_a_quorum_nothing_is_taken) {
  for (const auto why : {errc::no_quorum, errc::unavailable}) {
    write_desk desk(self, {1});
    write_orders orders;
    desk.ask(write_of(1), without(quorum::lost, why), orders);
    BOOST_REQUIRE(orders.answers.size() == 1U);
    BOOST_CHECK(orders.answers[0].why.code == why);
    BOOST_TEST(orders.copies.empty());
    BOOST_TEST(!desk.has_own());
  }
}

BOOST_AUTO_TEST_CASE(numbers_of_two_lives_and_of_others_writes_are_apart) {
  write_orders orders;
  write_desk before(self, {1});
  write_desk now(self, {2});
  before.ask(write_of(1), led_by(other), orders);
  now.ask(write_of(1), led_by(other), orders);
  now.refused_by(other, orders.copies[0].tag, fail(errc::busy, ""), orders);  // of the life before
  BOOST_TEST(orders.answers.empty());
  BOOST_TEST(!now.take_over(third, 5, led_by(other), orders));
  const auto taken = now.take_over(third, 6, led_by(self), orders);
  BOOST_REQUIRE(taken);
  BOOST_CHECK(*taken != orders.copies[1].tag);
  now.refused_by(other, *taken, fail(errc::busy, ""), orders);
  BOOST_TEST(orders.answers.empty());
  now.refused({*taken, fail(errc::busy, "")}, orders);
  BOOST_REQUIRE(orders.refusals.size() == 2U);
  for (std::uint64_t i = 0; i < 2; ++i) {
    BOOST_CHECK(orders.refusals[i].to == third);
    BOOST_TEST(orders.refusals[i].tag == 5 + i);
  }
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(read_desks)

BOOST_AUTO_TEST_CASE(a_read_waits_for_what_was_committed) {
  std::vector<result<log_index>> answers;
  std::vector<read_tag> asked;
  read_desk desk({1});
  desk.applied({4});
  desk.ask(read_into(answers), led_by(other), asked);
  const auto first = std::exchange(asked, {}).at(0);
  desk.ask(read_into(answers), led_by(other), asked);
  desk.ready({first, {4}});
  BOOST_TEST(answers.size() == 1U);
  desk.ready({asked.at(0), {6}});
  desk.applied({5});
  BOOST_TEST(answers.size() == 1U);
  desk.applied({6});
  BOOST_TEST(answers.size() == 2U);
  BOOST_TEST(desk.is_empty());
}

BOOST_AUTO_TEST_CASE(a_read_that_is_refused_asks_the_next_leader) {
  std::vector<result<log_index>> answers;
  std::vector<read_tag> asked;
  read_desk desk({1});
  desk.ask(read_into(answers), without(quorum::heard), asked);
  BOOST_TEST(asked.empty());
  desk.look(at(1), led_by(other), asked);
  BOOST_REQUIRE(asked.size() == 1U);
  const auto first = std::exchange(asked, {}).at(0);
  desk.refused({first, fail(errc::not_leader, "")});
  desk.look(at(2), led_by(third), asked);
  BOOST_REQUIRE(asked.size() == 1U);
  BOOST_CHECK(asked[0] != first);
  desk.ready({first, {0}});  // of the first question: too late
  BOOST_TEST(answers.empty());
  desk.refused({asked[0], fail(errc::busy, "")});
  BOOST_REQUIRE(answers.size() == 1U);
  BOOST_CHECK(answers[0].error().code == errc::busy);
}

BOOST_AUTO_TEST_CASE(reads_that_are_asked_together_share_a_number) {
  std::vector<result<log_index>> answers;
  std::vector<read_tag> asked;
  read_desk desk({1});
  for (int i = 0; i < 3; ++i) desk.ask(read_into(answers), led_by(other), asked);
  BOOST_REQUIRE(asked.size() == 1U);
  BOOST_TEST(desk.under_way() == 1U);
  desk.applied({4});
  desk.ready({asked[0], {4}});
  BOOST_TEST(answers.size() == 3U);
  BOOST_TEST(desk.under_way() == 0U);
}

BOOST_AUTO_TEST_CASE(each_read_is_answered_in_time) {
  std::vector<result<log_index>> answers;
  std::vector<read_tag> asked;
  read_desk desk({1});
  desk.ask(read_into(answers), led_by(other), asked);
  asked.clear();
  desk.ask(read_into(answers), led_by(other), asked);
  desk.ready({asked[0], {9}});
  asked.clear();
  desk.ask(read_into(answers, 2'000), without(quorum::heard), asked);
  desk.look(at(899), without(quorum::heard), asked);
  BOOST_TEST(answers.empty());
  desk.look(at(900), led_by({}), asked);
  BOOST_TEST(answers.size() == 2U);
  desk.look(at(901), without(quorum::lost), asked);
  BOOST_TEST(answers.size() == 3U);
  for (const auto& a : answers) BOOST_CHECK(a.error().code == errc::no_quorum);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(log_desks)

BOOST_AUTO_TEST_CASE(what_needs_the_disk_is_said_after_its_write) {
  const auto answer = [](std::uint64_t match) {
    append_response r;
    r.match = {match};
    return message{self, other, {1}, r};
  };
  log_desk desk;
  output out;
  out.entries = entries(1, 2);
  out.messages_after_durable = {answer(2)};
  desk.release(out);
  BOOST_TEST(out.messages.empty());
  const auto first = desk.begin(out);
  BOOST_REQUIRE(first);
  BOOST_TEST(first->entries.size() == 2U);
  out.messages_after_durable = {answer(2)};  // of nothing new, but the write is not done yet
  desk.release(out);
  BOOST_TEST(out.messages.empty());
  out.entries = entries(3, 3);
  BOOST_TEST(!desk.begin(out));
  auto ended = desk.end();
  BOOST_TEST(ended.messages.size() == 1U);
  BOOST_REQUIRE(ended.reached);
  BOOST_CHECK(ended.reached->index == log_index{2});
  desk.release(out);
  BOOST_TEST(out.messages.empty());
  BOOST_REQUIRE(desk.begin(out));
  BOOST_TEST(desk.end().messages.size() == 1U);
  out.messages_after_durable = {answer(3)};
  desk.release(out);
  BOOST_TEST(out.messages.size() == 1U);
  BOOST_TEST(!desk.begin(out));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(log_keepings)

BOOST_AUTO_TEST_CASE(the_log_is_cut_at_the_flush_before) {
  log_keeping k({10, 1u << 20}, meta(0));
  const muster::raft::log kept(meta(0), entries(1, 60));
  k.committed(entries(1, 9));
  BOOST_TEST(!k.begin_flush());
  k.committed(entries(10, 10));
  BOOST_TEST(k.begin_flush());
  k.committed(entries(11, 30));
  BOOST_TEST(!k.begin_flush());  // one at a time
  BOOST_TEST(!k.flushed(meta(10), kept, {}, false));
  BOOST_TEST(k.begin_flush());
  const auto cut = k.flushed(meta(30), kept, {}, false);
  BOOST_REQUIRE(cut);
  BOOST_CHECK(cut->index == log_index{10});
}

BOOST_AUTO_TEST_CASE(the_log_stays_while_somebody_needs_it) {
  const struct {
    const char* what;
    std::optional<log_index> in_use;
    std::size_t bytes;
    bool begins_anew;
    bool is_cut;
  } cases[] = {
      {"nobody fetches", {}, 100'000, false, true},
      {"an older snapshot is fetched", log_index{5}, 100'000, false, false},
      {"a newer one is", log_index{25}, 100'000, false, true},
      {"but it would grow too large", log_index{5}, 500, false, true},
      {"it begins anew", {}, 100'000, true, false},
  };
  for (const auto& c : cases) {
    log_keeping k({10, c.bytes}, meta(0));
    const muster::raft::log kept(meta(0), entries(1, 60));
    k.committed(entries(1, 10));
    BOOST_TEST(k.begin_flush());
    BOOST_TEST(!k.flushed(meta(10), kept, {}, false));
    k.committed(entries(11, 30));
    BOOST_TEST(k.begin_flush());
    BOOST_TEST(k.flushed(meta(30), kept, c.in_use, c.begins_anew).has_value() == c.is_cut, c.what);
  }
}

BOOST_AUTO_TEST_CASE(a_flush_of_a_state_that_is_gone_cuts_nothing) {
  log_keeping k({10, 1u << 20}, meta(0));
  const muster::raft::log kept(meta(0), entries(1, 60));
  k.committed(entries(1, 20));
  BOOST_TEST(k.begin_flush());
  BOOST_TEST(k.begin_fetch());
  BOOST_TEST(!k.begin_fetch());
  k.installed(meta(50));
  BOOST_TEST(k.begin_fetch());
  BOOST_TEST(!k.flushed(meta(20), kept, {}, false));
  k.committed(entries(51, 60));
  BOOST_TEST(k.begin_flush());
  BOOST_CHECK((k.flushed(meta(60), kept, {}, false)->index == log_index{50}));
}

BOOST_AUTO_TEST_CASE(who_applies_nothing_takes_a_bounded_log) {
  const log_keeping k({10, 1u << 20}, meta(0));
  BOOST_TEST(k.has_room({25}, {5}));
  BOOST_TEST(!k.has_room({26}, {5}));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(role_desks)

BOOST_AUTO_TEST_CASE(a_wish_counts_for_the_term_and_the_roles_it_came_from) {
  const auto one = voters({1});
  auto two = one;
  two.standbys = {{2}};
  const struct {
    wish_members wish;
    bool is_asked;
  } cases[] = {{{{2}, one, two}, true},
               {{{1}, one, two}, false},
               {{{2}, two, one}, false},
               {{{2}, one, one}, false}};
  for (const auto& c : cases) {
    auto leads = leader_of_one();
    BOOST_REQUIRE(leads.hard().term == raft_term{2});
    role_desk desk;
    desk.wish(c.wish);
    BOOST_TEST(desk.look(leads).has_value() == c.is_asked);
    BOOST_TEST(desk.look(leads).has_value() == c.is_asked);  // until the core takes it
    if (!c.is_asked) continue;
    (void)leads.step(*desk.look(leads));
    BOOST_TEST(!desk.look(leads));
    BOOST_TEST(!role_desk::let_lead(other, leads));
  }
  BOOST_TEST(!role_desk::let_lead(other, member_of(one)));
  BOOST_TEST(role_desk::let_lead(other, leader_of_one()).has_value());
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(outlooks)

BOOST_AUTO_TEST_CASE(a_leader_without_its_quorum_is_no_use) {
  const auto name_of = [](member_id id) { return "n" + std::to_string(id.value); };
  const auto seen = [&](const core& c, std::set<member_id> sessions, int tick_ms = 60) {
    return look_out(c, sessions, milliseconds(tick_ms), name_of);
  };
  BOOST_CHECK(seen(leader_of_one(), {}).leader == self);
  auto leads = member_of(voters({1, 2, 3}));
  while (leads.role_now() != role::pre_candidate) (void)leads.step(tick{1});
  for (const bool is_pre : {true, false})
    (void)leads.step(received{{other, self, {2}, vote_response{is_pre, true}}});
  BOOST_REQUIRE(leads.leader() == self);
  BOOST_CHECK(seen(leads, {third}).leader == self);
  BOOST_TEST(!seen(leads, {}).leader);

  auto follows = member_of(voters({1, 2, 3}));
  BOOST_TEST(!seen(follows, {other}).leader);
  (void)follows.step(received{{other, self, {1}, heartbeat{}}});
  BOOST_CHECK(seen(follows, {other}).leader == other);
  BOOST_TEST(!seen(follows, {third}).leader);
  BOOST_TEST(seen(follows, {})
                 .why.detail.starts_with("No quorum: 2 of the voters n1, n2, n3 are needed, 1 "
                                         "reachable (n1); nothing was changed."));
  const auto after = [&](int ticks, int tick_ms) {
    for (; ticks > 0; --ticks) (void)follows.step(tick{1});
    return seen(follows, {other}, tick_ms).is;
  };
  BOOST_CHECK(after(5, 400) == quorum::heard);  // members far apart wait longer
  BOOST_CHECK(after(11, 60) == quorum::heard);
  BOOST_CHECK(after(1, 60) == quorum::lost);
  BOOST_CHECK(after(17, 60) == quorum::gone);
  const auto reconnected = [&](const std::set<member_id>& sessions, int age_ms) {
    return look_out(follows, sessions, milliseconds(60), name_of, milliseconds(age_ms));
  };
  BOOST_CHECK(reconnected({other}, 2900).is == quorum::heard);
  BOOST_CHECK(reconnected({other}, 3000).is == quorum::gone);
  BOOST_CHECK(reconnected({}, 0).is == quorum::gone);
  BOOST_TEST(reconnected({other}, 3000).why.detail.ends_with("if this lasts"));
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(stamp_clocks)

BOOST_AUTO_TEST_CASE(a_leaders_stamps_do_not_follow_a_jump) {
  constexpr std::uint64_t year = 365ULL * 86'400'000;
  stamp_clock c;
  BOOST_TEST(c.read(1000, 0, true) == 1000U);
  BOOST_TEST(c.read(2000, 1000, true) == 2000U);
  BOOST_TEST(c.read(2000 + year, 1100, true) <= 1000 + 2 * 1100 + stamp_clock::slack_ms);
  BOOST_TEST(c.read(3000, 2000, true) == 3000U);              // set right again
  BOOST_TEST(c.read(500, 2100, true) == 500U);                // back: stamps stand still elsewhere
  BOOST_TEST(c.read(500 + year, 2200, false) == 500 + year);  // not leading: nobody sees it
}

BOOST_AUTO_TEST_SUITE_END()
