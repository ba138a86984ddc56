#include "actors/fence/lease.hpp"

#include <boost/test/unit_test.hpp>

#include <optional>
#include <random>

using namespace muster;
using namespace muster::fence;

BOOST_AUTO_TEST_SUITE(leases)

BOOST_AUTO_TEST_CASE(a_lease_fits_into_the_threshold) {
  BOOST_TEST(lease_ms(0) == 0U);
  BOOST_TEST(lease_ms(1) == lease_ms(3));
  for (const std::uint64_t threshold_s : {3, 4, 10, 60, 3600}) {
    BOOST_TEST(silence_ms(lease_ms(threshold_s)) <= threshold_s * 1000 + 1);
    BOOST_TEST(lease_ms(threshold_s) >= threshold_s * 450);
  }
}

BOOST_AUTO_TEST_CASE(silence_counts_from_when_it_could_be_heard) {
  silence_watch watch;
  const member_id other{2};
  const std::vector<heard> all{{other, 10'000, 1000}, {{3}, 10'000, 0}};
  const auto lost_at = [&](std::uint64_t ms, bool leads = true) {
    return !watch.lost(ms, leads, all, 3000).empty();
  };
  const auto look_until = [&](std::uint64_t from, std::uint64_t to) {
    for (auto ms = from; ms < to; ms += 200) BOOST_TEST(!lost_at(ms));
  };
  BOOST_TEST(!lost_at(50'000));  // it has just come up
  look_until(50'200, 53'000);
  BOOST_CHECK(watch.lost(53'000, true, all, 3000) == std::vector<member_id>{other});
  BOOST_TEST(!lost_at(53'600));  // this process stood still
  look_until(53'800, 56'600);
  BOOST_TEST(lost_at(56'600));
  BOOST_TEST(!lost_at(56'800, false));  // another one leads
  BOOST_TEST(!lost_at(57'000));
}

/// After the power was off for all, servers boot one after the other.
BOOST_AUTO_TEST_CASE(who_was_never_heard_is_waited_for) {
  silence_watch watch;
  const std::vector<heard> all{{{2}, 0, 1000}};
  for (std::uint64_t ms = 10'000; ms < 10'000 + unheard_ms; ms += 200)
    BOOST_TEST(watch.lost(ms, true, all, 3000).empty());
  BOOST_TEST(watch.lost(10'000 + unheard_ms, true, all, 3000).size() == 1U);
}

namespace {

/// A member that is cut off, its guard and the leader, each with a clock of its own; in ms of the
/// true time. The last read that it had an answer to was asked at 0.
struct cut {
  std::mt19937_64& chance;
  bool has_guard = true;
  std::uint64_t threshold_s = 3;

  double within(double least, double most) {
    return std::uniform_real_distribution<double>(least, most)(chance);
  }

  /// When the container has ended there; none: never.
  std::optional<double> ends() {
    if (!has_guard) return std::nullopt;
    const auto lease = static_cast<double>(lease_ms(threshold_s));
    return lease / within(0.995, 1.005) + within(0, 50) + within(0, 900);
  }

  /// When it begins elsewhere. The leader of then may be another one, elected after that read.
  double begins() {
    const auto rate = within(0.995, 1.005);
    const auto own = [&](double t) { return static_cast<std::uint64_t>((t + 100'000) * rate); };
    const auto heard_at = within(0, 100);
    const auto leads_from = chance() % 2 == 0 ? -10'000 : heard_at + within(0, 2000);
    silence_watch watch;
    for (double t = -5000;; t += within(100, 450))
      if (!watch
               .lost(own(t), t >= leads_from, {{{2}, own(heard_at), lease_ms(threshold_s)}},
                     threshold_s * 1000)
               .empty())
        return t;
  }

  bool both_run() {
    const auto end = ends();
    return !end || begins() <= *end;
  }
};

}  // namespace

BOOST_AUTO_TEST_CASE(nothing_runs_twice_in_a_million_cuts) {
  std::mt19937_64 chance(7);
  int twice = 0;
  for (int i = 0; i < 1'000'000; ++i) twice += cut{chance}.both_run() ? 1 : 0;
  BOOST_TEST(twice == 0);
  BOOST_TEST((cut{chance, false}.both_run()));  // it would be seen
}

namespace {

/// A member that stops its daemon or learns of a suspension, and is silent afterwards. The times
/// are in ms of the true time, and the member reads its clock for the extension at 0.
struct planned_outage {
  std::mt19937_64& random;
  bool leader_reads_extension = true;

  double between(double least, double most) {
    return std::uniform_real_distribution<double>(least, most)(random);
  }
  std::uint64_t whole(std::uint64_t least, std::uint64_t most) {
    return least + random() % (most - least + 1);
  }

  const std::uint64_t threshold_s = whole(3, 20);
  const bool is_suspension = random() % 2 == 0;
  /// A member of level 11 takes no extension. It gives up its lease, and records nothing.
  const bool has_level_11 = random() % 5 == 0;
  /// The write may fail, and may be committed although the member gets no answer.
  const bool is_committed = random() % 5 != 0;
  const bool is_answered = is_committed && random() % 5 != 0;
  const std::uint64_t length_s = whole(3, 120);
  const std::uint64_t lease = lease_ms(threshold_s);
  const std::uint64_t extension =
      is_suspension ? 1000 * length_s + lease : std::max(lease_ms(length_s), lease);

  /// Returns when the guard has stopped the instances; nothing if they keep running.
  std::optional<double> ends() {
    if (has_level_11 && is_answered) return std::nullopt;
    return static_cast<double>(is_answered ? extension : lease) / between(0.995, 1.005) +
           between(0, 950);
  }

  /// Returns when the failover begins; nothing if it has not begun within twenty minutes.
  std::optional<double> begins() {
    const auto rate = between(0.995, 1.005);
    const auto own = [&](double t) { return static_cast<std::uint64_t>((t + 100'000) * rate); };
    const auto committed_at = between(0, 300);
    // The leader may have been a follower that saw the record late, or may have started later.
    const bool has_restarted = random() % 4 == 0;
    const auto seen_at = committed_at + between(0, has_restarted ? 60'000 : 2000);
    // An operator may resume at any time, and no failover begins before that.
    const auto resumed_at = is_suspension ? between(0, 1000.0 * static_cast<double>(length_s)) : 0;
    const auto leads_from =
        std::max(seen_at, resumed_at) + between(0, 5000) * static_cast<double>(random() % 2);
    heard m{{2}, has_restarted ? 0 : own(committed_at), has_level_11 && is_committed ? 0 : lease};
    if (is_committed && !has_level_11) {
      m.extension_ms = leader_reads_extension ? extension : 0;
      m.extension_seen_ms = own(seen_at);
      // The operator may have shortened the grace time since the stop.
      m.grace_ms = is_suspension ? 0 : 1000 * whole(3, length_s);
      m.stop_seen_ms = is_suspension ? 0 : own(seen_at);
    }
    if (m.lease_ms == 0) return std::nullopt;
    silence_watch watch;
    for (double t = seen_at; t < 1'200'000; t += between(300, 450))
      if (!watch.lost(own(t), t >= leads_from, {m}, threshold_s * 1000).empty()) return t;
    return std::nullopt;
  }

  bool both_run() {
    const auto end = ends();
    const auto begin = begins();
    return begin && (!end || *begin <= *end);
  }
};

}  // namespace

BOOST_AUTO_TEST_CASE(nothing_runs_twice_after_planned_stops_and_suspensions_with_drifting_clocks) {
  std::mt19937_64 random(11);
  int twice = 0;
  int twice_without_the_rule = 0;
  int never_failed_over = 0;
  for (int i = 0; i < 50'000; ++i) {
    planned_outage outage{random};
    twice += outage.both_run() ? 1 : 0;
    never_failed_over += !outage.has_level_11 && !outage.begins() ? 1 : 0;
    if (i < 1000) twice_without_the_rule += planned_outage{random, false}.both_run() ? 1 : 0;
  }
  BOOST_TEST(twice == 0);
  BOOST_TEST(never_failed_over == 0);
  BOOST_TEST(twice_without_the_rule > 100);
}

BOOST_AUTO_TEST_CASE(new_leader_does_not_restart_the_grace_time) {
  silence_watch watch;
  const heard stopped{.id = {2},
                      .last_ms = 1000,
                      .lease_ms = lease_ms(10),
                      .grace_ms = 900'000,
                      .stop_seen_ms = 1000};
  for (std::uint64_t ms = 1000; ms < 901'000; ms += 200)
    BOOST_REQUIRE(watch.lost(ms, ms > 800'000, {stopped}, 10'000).empty());
  BOOST_TEST(watch.lost(901'000, true, {stopped}, 10'000).size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
