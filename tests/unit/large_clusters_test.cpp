#include "actors/link/dials/dials.hpp"
#include "actors/link/topology_core.hpp"
#include "actors/raft/core/raft_core.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <deque>
#include <map>
#include <set>

using namespace muster;

namespace {

constexpr std::uint32_t rest_ticks = 15;

raft::configuration five_members() { return {{{1}, {2}, {3}}, {}, {{4}}, {{5}}}; }

/// Five Raft state machines with instantaneous disks and network. Member 1 is the leader, and
/// member 5 is a spare.
struct five_cores {
  std::map<member_id, raft::core> cores;
  std::map<member_id, int> got;  ///< the number of messages that each member has received
  std::vector<raft::read_ready> reads;

  five_cores() {
    for (std::uint64_t id = 1; id <= 5; ++id) {
      raft::start_state start;
      start.snapshot.members = five_members();
      cores.try_emplace({id}, raft::settings{.self = {id}, .spare_rest_ticks = rest_ticks}, start);
    }
    while (cores.at({1}).role_now() != raft::role::leader) step({1}, raft::tick{});
    tick(10 * rest_ticks);
    got.clear();
  }

  void step(member_id first, const raft::input& what) {
    std::deque<std::pair<member_id, raft::input>> left{{first, what}};
    for (; !left.empty(); left.pop_front()) {
      const auto [id, in] = left.front();
      const auto out = cores.at(id).step(in);
      if (!out.entries.empty())
        left.emplace_back(id, raft::durable{out.entries.back().index, out.entries.back().term});
      if (!out.committed.empty()) {
        const std::vector<std::uint64_t> digests(out.committed.size(), 1);
        left.emplace_back(id, raft::applied{out.committed.back().index, digests});
      }
      reads.insert(reads.end(), out.reads.begin(), out.reads.end());
      for (const auto* all : {&out.messages, &out.messages_after_durable})
        for (const auto& m : *all) {
          ++got[m.to];
          left.emplace_back(m.to, raft::received{m});
        }
    }
  }

  void tick(std::uint32_t times = 1) {
    for (std::uint32_t i = 0; i < times; ++i)
      for (const auto& [id, core] : cores) step(id, raft::tick{});
  }

  void write(member_id from = {}) { step({1}, raft::propose{{}, blob::copy_of("12345678"), from}); }
  [[nodiscard]] bool is_current(member_id id) const {
    return cores.at(id).applied_index() == cores.at({1}).last_index();
  }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(large_clusters)

BOOST_AUTO_TEST_CASE(only_voters_and_stand_bys_are_connected_to_all_other_members) {
  auto in_log = five_members();
  in_log.standbys = {{6}};
  const auto plan = link::large_topology(in_log, five_members(), {7});
  BOOST_CHECK(plan.hubs == (std::vector<member_id>{{1}, {2}, {3}, {4}, {6}, {7}}));
  BOOST_TEST((plan.links({5}, {6}) && plan.links({6}, {5})));
  BOOST_TEST(!plan.links({5}, {8}));
  BOOST_TEST(link::topology{}.links({5}, {8}));
  BOOST_TEST((plan.is_witness({7}) && !plan.is_witness({1})));
  const auto leaderless = link::large_topology(in_log, in_log, {});
  BOOST_TEST((leaderless.is_witness({1}) && !leaderless.is_witness({5})));
}

BOOST_AUTO_TEST_CASE(member_that_reaches_no_voter_or_stand_by_tries_all_other_members_in_turn) {
  std::vector<member_id> all;
  for (std::uint64_t id = 1; id <= 20; ++id) all.push_back({id});
  const auto narrow = link::large_topology(five_members(), {}, {});
  std::set<member_id> asked;
  for (std::uint64_t turn = 1; turn <= 5; ++turn) {
    const auto wide = link::with_extra_hubs(narrow, {9}, all, turn);
    BOOST_TEST(wide.hubs.size() == narrow.hubs.size() + 3);
    asked.insert(wide.hubs.begin(), wide.hubs.end());
  }
  BOOST_TEST(asked.size() == 19U);
  BOOST_TEST(!asked.contains({9}));
}

BOOST_AUTO_TEST_CASE(next_waiting_connection_starts_its_tls_handshake_when_another_handshake_ends) {
  link::handshake_slots places;
  const link::handshake_slots::time now{std::chrono::seconds(1)};
  const auto mine = places.take(now);
  std::vector<int> woken;
  for (const int who : {1, 2}) places.wait([&woken, who] { woken.push_back(who); });
  places.release(now);  // the caller held no slot
  BOOST_TEST(woken.empty());
  places.release(mine.value_or(now));
  BOOST_TEST(woken == std::vector{1});
}

BOOST_FIXTURE_TEST_CASE(idle_spare_gets_fewer_heartbeats_and_keeps_its_leader, five_cores) {
  for (int i = 0; i < 160; ++i) {
    tick();
    BOOST_REQUIRE(cores.at({5}).ticks_silent() <= 2);
  }
  BOOST_TEST(got[{5}] == 10);
  BOOST_TEST(got[{4}] == 80);
  for (std::uint32_t i = 0; i < 2 * rest_ticks; ++i) step({5}, raft::tick{});
  // Without heartbeats, the spare still notices that its leader is lost.
  BOOST_TEST(cores.at({5}).ticks_silent() >= rest_ticks);
}

BOOST_FIXTURE_TEST_CASE(spare_does_not_suspect_its_leader_when_heartbeats_are_slowed, five_cores) {
  cores.at({5}).let_spares_rest(0);
  write({5});
  cores.at({5}).let_spares_rest(rest_ticks);
  for (std::uint32_t i = 0; i < rest_ticks; ++i) step({5}, raft::tick{});
  BOOST_TEST(cores.at({5}).ticks_silent() == 0U);
}

BOOST_FIXTURE_TEST_CASE(spare_member_receives_the_writes_of_one_heartbeat_interval_in_one_batch, five_cores) {
  for (int i = 0; i < 10; ++i) write();
  BOOST_TEST(got[{5}] == 0);
  tick();
  BOOST_TEST(is_current({5}));
  BOOST_TEST(got[{5}] <= 2);
}

BOOST_FIXTURE_TEST_CASE(request_on_a_spare_member_does_not_wait_for_the_next_heartbeat, five_cores) {
  write({5});
  BOOST_TEST(is_current({5}));
  write();
  step({5}, raft::read{{1}});
  BOOST_REQUIRE(reads.size() == 1);
  BOOST_CHECK(reads[0].index == cores.at({1}).last_index());
  BOOST_TEST(is_current({5}));
}

BOOST_FIXTURE_TEST_CASE(linearizable_read_contacts_only_voters, five_cores) {
  step({1}, raft::read{{1}});
  BOOST_TEST(reads.size() == 1U);
  BOOST_TEST(got[{4}] + got[{5}] == 0);
}

BOOST_FIXTURE_TEST_CASE(spare_is_promoted_under_continuous_writes, five_cores) {
  const raft::configuration wanted{{{1}, {2}, {5}}, {}, {{4}}, {{3}}};
  for (int i = 0; i < 2; ++i) {
    write();
    step({1}, raft::change_members{{}, wanted});
  }
  BOOST_CHECK(cores.at({1}).members() == wanted);
}

BOOST_AUTO_TEST_SUITE_END()
