#include "actors/replicas/sync_schedule.hpp"

#include "actors/replicas/cleaner_schedule.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::replicas;
using namespace std::chrono_literals;

namespace {

const replicas::sync_schedule::time_point start = replicas::sync_schedule::time_point{} + 1h;

replicas::sync_stream stream(std::uint64_t instance_id, std::uint64_t to, bool is_first = false) {
  return {{table::instance, {1}, {instance_id}}, {to}, "files", 10s, is_first};
}

std::vector<replicas::sync_stream> streams_to(std::uint64_t to, std::uint64_t count, bool is_first) {
  std::vector<replicas::sync_stream> all;
  for (std::uint64_t n = 1; n <= count; ++n) all.push_back(stream(n, to, is_first));
  return all;
}

}  // namespace

BOOST_AUTO_TEST_CASE(running_sync_to_one_member_does_not_delay_syncs_to_another) {
  replicas::sync_schedule schedule;
  const std::vector all{stream(1, 2), stream(1, 3)};
  BOOST_TEST(schedule.start_due(all, start).size() == 2U);
  schedule.ended({1}, {2});
  BOOST_TEST(schedule.start_due(all, start + 9s).empty());
  const auto next = schedule.start_due(all, start + 10s);
  BOOST_REQUIRE(next.size() == 1U);
  BOOST_TEST(next[0].to.value == 2U);
}

BOOST_AUTO_TEST_CASE(change_during_a_sync_starts_the_next_sync_as_soon_as_it_ends) {
  replicas::sync_schedule schedule;
  std::vector all{stream(1, 2)};
  BOOST_TEST(schedule.start_due(all, start).size() == 1U);
  all[0].trigger = "files and a volume";
  BOOST_TEST(schedule.start_due(all, start + 1s).empty());
  schedule.ended({1}, {2});
  BOOST_TEST(schedule.start_due(all, start + 2s).size() == 1U);
  schedule.ended({1}, {2});
  BOOST_TEST(schedule.start_due(all, start + 3s).empty());
}

BOOST_AUTO_TEST_CASE(stalled_syncs_to_one_member_do_not_block_syncs_to_other_members) {
  replicas::sync_schedule schedule;
  auto all = streams_to(2, 100, false);
  all.push_back(stream(1, 3));
  for (auto now = start; now < start + 10min; now += 10s) {
    const auto starting = schedule.start_due(all, now);
    BOOST_REQUIRE(std::ranges::any_of(starting, [](const auto& s) { return s.to.value == 3; }));
    schedule.ended({1}, {3});
  }
}

BOOST_AUTO_TEST_CASE(long_initial_syncs_do_not_block_incremental_syncs_to_the_same_member) {
  replicas::sync_schedule schedule;
  auto all = streams_to(2, 100, true);
  BOOST_TEST(schedule.start_due(all, start).size() == 4U);
  all.push_back(stream(101, 2));
  const auto next = schedule.start_due(all, start + 6s);
  BOOST_REQUIRE(next.size() == 1U);
  BOOST_TEST(next[0].instance.id.value == 101U);
}

BOOST_AUTO_TEST_CASE(failed_sync_is_retried_early_if_the_sync_interval_is_long) {
  BOOST_TEST((replicas::sync_delay(1h, true, 0) == 1h));
  BOOST_TEST((replicas::sync_delay(1h, true, 1) == 30s));
  BOOST_TEST((replicas::sync_delay(1h, true, 3) == 5min));
  BOOST_TEST((replicas::sync_delay(1h, false, 1) == 2s));
  BOOST_TEST((replicas::sync_delay(1h, false, 3) == 30s));
  BOOST_TEST((replicas::sync_delay(5s, true, 3) == 5s));
}

BOOST_AUTO_TEST_CASE(idle_instances_share_one_check_and_a_changed_instance_is_synced_at_once) {
  replicas::sync_schedule schedule;
  std::vector<replicas::sync_stream> all;
  for (std::uint64_t n = 1; n <= 3; ++n) {
    all.push_back(stream(n, 2));
    BOOST_TEST(schedule.start_due(all, start + std::chrono::seconds(n)).size() == 1U);
    schedule.ended({n}, {2});
    all.back().idle_pool = "fast";
  }
  BOOST_TEST((schedule.next_due(all, start + 4s) == start + 10s));
  const auto checks = schedule.start_checks(all, start + 10s);
  BOOST_REQUIRE(checks.size() == 1U);
  BOOST_TEST(checks[0].size() == 3U);
  BOOST_TEST(schedule.start_checks(all, start + 20s).empty());  // the first check still runs
  schedule.check_ended({2}, "fast");
  BOOST_TEST(schedule.start_checks(all, start + 20s).size() == 1U);
  BOOST_TEST(schedule.start_due(all, start + 20s).empty());
  all[1].idle_pool.clear();
  all[2].trigger = "restored files";
  BOOST_TEST(schedule.start_due(all, start + 20s).size() == 2U);
}

BOOST_AUTO_TEST_CASE(overloaded_member_syncs_all_instances_equally_often) {
  replicas::sync_schedule schedule;
  const auto all = streams_to(2, 500, false);
  std::vector<int> syncs(all.size());
  for (auto now = start; now < start + 10min; now += 1s)
    for (const auto& one : schedule.start_due(all, now)) {
      ++syncs.at(one.instance.id.value - 1);
      schedule.ended(one.instance.id, one.to);
    }
  BOOST_TEST(std::ranges::min(syncs) >= 5);
  BOOST_TEST(std::ranges::max(syncs) - std::ranges::min(syncs) <= 1);
}

BOOST_AUTO_TEST_CASE(lasting_failure_is_not_retried_every_second) {
  BOOST_TEST((replicas::sync_delay(1s, true, 2) == 1s));
  BOOST_TEST((replicas::sync_delay(1s, true, 3) == 5s));
}

BOOST_AUTO_TEST_CASE(cleaner_frees_small_batches_and_leaves_rare_deletions_to_the_kernel) {
  const auto runs = [](int deletions, std::chrono::milliseconds period) {
    cleaner_schedule cleaner;
    int count = 0;
    for (int n = 0; n < deletions; ++n) count += cleaner.count_deletion(start + n * period) ? 1 : 0;
    return count;
  };
  BOOST_TEST(runs(30, 1s) == 10);
  BOOST_TEST(runs(160, 100ms) == 10);
  BOOST_TEST(runs(640, 10ms) == 10);
  BOOST_TEST(runs(100, 10s) == 0);
}
