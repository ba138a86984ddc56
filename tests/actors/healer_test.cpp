#include "actors/fence/healer.hpp"

#include "tests/actors/stepped.hpp"

using namespace muster;
using namespace muster::fence;
using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t lease_ms = 3000;

std::uint64_t ms_of(std::chrono::steady_clock::time_point t) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(t.time_since_epoch()).count());
}

/// The healer actor of a leader that has two other members. The test itself supplies the result of
/// each failover.
struct healed_cluster {
  stepped actors;
  std::map<member_id, std::uint64_t> last_heard;
  bool leads = true;
  std::set<member_id> with_instances{{2}, {3}};
  std::vector<member_id> begun;
  std::vector<member_id> prepared;
  std::function<void(status)> end;
  int taken_back = 0;
  healer_handle healer;

  healed_cluster() {
    healer_settings with;
    with.listen = [this] {
      member_silence now{leads, 5000, {}};
      for (const auto& [id, at] : last_heard) now.received.push_back({id, at, lease_ms});
      return now;
    };
    with.is_healable = [this](member_id id) { return with_instances.contains(id); };
    with.heal = [this](member_id id, std::function<void(status)> then) {
      begun.push_back(id);
      end = std::move(then);
    };
    with.prepare = [this](member_id id) { prepared.push_back(id); };
    with.return_instances = [this] { ++taken_back; };
    with.stop = [](const failure& why) { BOOST_FAIL(why.detail); };
    with.now = [this] { return actors.now(); };
    hear({{2}, {3}});
    healer = actors.spawn(fence::healer, with);
  }
  ~healed_cluster() { actors.end(healer); }

  void hear(const std::set<member_id>& all) {
    for (const auto id : all) last_heard[id] = ms_of(actors.now());
  }
  /// Advances the time while the members in `received` stay in contact.
  void pass(std::chrono::milliseconds time, const std::set<member_id>& received) {
    for (; time.count() > 0; time -= 200ms) {
      actors.pass(200ms);
      hear(received);
    }
  }
  void ends(status how) {
    std::exchange(end, {})(std::move(how));
    actors.run();
  }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(healer_actor)

BOOST_AUTO_TEST_CASE(member_that_is_silent_beyond_its_lease_is_failed_over_once) {
  healed_cluster c;
  c.pass(3s, {{2}, {3}});
  BOOST_TEST(c.begun.empty());
  c.pass(4s, {{3}});
  BOOST_TEST(c.begun.empty());
  c.pass(2s, {{3}});
  BOOST_REQUIRE(c.begun == std::vector<member_id>{{2}});
  c.pass(5s, {{3}});
  BOOST_TEST(c.begun.size() == 1U);
}

BOOST_AUTO_TEST_CASE(each_silence_is_prepared_once_before_the_lease_ends) {
  healed_cluster c;
  for (const std::size_t silences : {1U, 2U}) {
    c.pass(3s, {{2}, {3}});
    c.pass(1s, {{3}});
    BOOST_TEST(c.prepared.size() == silences - 1);
    c.pass(3s, {{3}});
    BOOST_CHECK(c.prepared == std::vector<member_id>(silences, member_id{2}));
  }
  BOOST_TEST(c.begun.empty());
}

BOOST_AUTO_TEST_CASE(failover_that_hangs_does_not_hold_up_a_second_lost_member) {
  healed_cluster c;
  c.pass(6s, {});
  BOOST_REQUIRE(c.begun.size() == 1U);
  const auto back = c.taken_back;
  c.pass(2s, {});
  BOOST_REQUIRE(c.begun.size() == 2U);
  BOOST_CHECK(c.begun[0] != c.begun[1]);
  c.with_instances.erase(c.begun[1]);
  c.ends(ok());
  c.pass(1s, {});
  // No instances are given back to a lost member during a failover, since the two could race.
  BOOST_TEST(c.taken_back == back);
}

BOOST_AUTO_TEST_CASE(failover_that_hangs_is_joined_by_another_for_the_remaining_instances) {
  healed_cluster c;
  c.pass(30s, {{3}});
  BOOST_TEST(c.begun.size() == 1U);
  c.pass(7s, {{3}});
  BOOST_TEST(c.begun.size() == 2U);
}

BOOST_AUTO_TEST_CASE(failed_failover_is_retried_after_a_delay) {
  healed_cluster c;
  c.pass(7s, {{3}});
  BOOST_REQUIRE(c.begun.size() == 1U);
  c.ends(fail(errc::unavailable, "no member can take it"));
  c.pass(9s, {{3}});
  BOOST_TEST(c.begun.size() == 1U);
  c.pass(2s, {{3}});
  BOOST_TEST(c.begun.size() == 2U);
}

/// The previous leader may have renewed a member's lease by answering that member's read request,
/// so the new leader counts the lease's timeout from the time of its own election.
BOOST_AUTO_TEST_CASE(new_leader_waits_a_full_lease_before_it_starts_a_failover) {
  healed_cluster c;
  c.leads = false;
  c.pass(20s, {{3}});
  BOOST_TEST(c.begun.empty());
  BOOST_TEST(c.taken_back == 0);
  c.leads = true;
  c.pass(4s, {{3}});
  BOOST_TEST(c.begun.empty());
  c.pass(2s, {{3}});
  BOOST_TEST(c.begun.size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
