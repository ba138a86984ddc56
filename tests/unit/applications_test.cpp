#include "schemas/applications.hpp"

#include "actors/instances/instances_core.hpp"
#include "actors/workflows/revisions/rollout_core.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <random>

using namespace muster;
using namespace muster::workflows;

namespace {

using words = std::vector<std::string>;

std::size_t serving(const std::vector<application_replica>& all) {
  return static_cast<std::size_t>(
      std::count_if(all.begin(), all.end(),
                    [](const application_replica& r) { return r.serves && !r.is_member_offline; }));
}

/// Applies rollout steps to the replicas in `all` until no step is left.
/// @param is_good whether new replicas become healthy
void renew(std::size_t wanted, std::vector<application_replica>& all, bool is_good) {
  for (std::uint64_t n = 0; n < 100; ++n) {
    const auto step = next_rollout_step(wanted, all);
    if (!step.adds && !step.retires) return;
    const auto before = serving(all);
    if (step.adds)
      all.push_back({{all.empty() ? 1 : all.back().id.value + 1}, {n % 3 + 1}, true, is_good});
    std::erase_if(all, [&](const application_replica& r) { return r.id == step.retires; });
    BOOST_REQUIRE_GE(serving(all), std::min(before, wanted));
  }
  BOOST_FAIL("it never ends");
}

}  // namespace

BOOST_AUTO_TEST_CASE(command_lines_are_split_like_in_a_shell) {
  BOOST_CHECK(split_command(R"(  sh -c 'a "b"'x "c \"d\" \e" f\ g '')") ==
              (words{"sh", "-c", "a \"b\"x", "c \"d\" \\e", "f g", ""}));
  BOOST_CHECK(!split_command("echo 'open"));
  const words odd{"", "a b", "it's", "two\nlines\t\\n", "$'", "\\", "\"", "plain"};
  BOOST_CHECK(split_command(join_command(odd)) == odd);
  BOOST_CHECK_EQUAL(join_command(odd).find('\n'), std::string::npos);
}

BOOST_AUTO_TEST_CASE(restart_delay_grows_to_a_minute_and_resets_after_a_minute_of_running) {
  instances::memory known;
  std::uint64_t now_ms = 1;
  for (const std::uint64_t pause_s : {0, 1, 2, 4, 8, 16, 32, 60, 60}) {
    BOOST_CHECK_EQUAL(instances::note_pause(known, now_ms), 1000 * pause_s);
    now_ms += 1000 * pause_s + 500;
  }
  BOOST_CHECK_EQUAL(instances::note_pause(known, now_ms + 60'000), 0U);
}

BOOST_AUTO_TEST_CASE(rollout_never_retires_a_needed_replica) {
  for (unsigned seed = 0; seed < 2000; ++seed) {
    std::mt19937 dice(seed);
    const std::size_t wanted = dice() % 5;
    std::vector<application_replica> all;
    for (std::uint64_t n = 1, count = dice() % 7; n <= count; ++n) {
      const bool is_broken = dice() % 6 == 0;
      all.push_back({{n},
                     {dice() % 3 + 1},
                     false,
                     !is_broken && dice() % 4 != 0,
                     dice() % 6 == 0,
                     is_broken});
    }
    for (int bad_versions = 0; bad_versions < 3; ++bad_versions) {
      renew(wanted, all, false);
      for (auto& r : all) r.is_current = false;
    }
    renew(wanted, all, true);
    std::erase_if(all, [](const application_replica& r) { return r.is_member_offline; });
    BOOST_REQUIRE_EQUAL(all.size(), wanted);
    BOOST_REQUIRE(
        std::all_of(all.begin(), all.end(), [](auto& r) { return r.is_current && r.serves; }));
  }
}

BOOST_AUTO_TEST_CASE(surplus_replica_is_deleted_once_the_replica_on_a_member_that_came_back_is_serving) {
  std::vector<application_replica> all{
      {{1}, {1}, true, true}, {{2}, {2}, true, true}, {{3}, {3}, true}, {{4}, {1}, true, true}};
  BOOST_CHECK(next_rollout_step(3, all) == rollout_step{});
  all[2].serves = true;
  BOOST_CHECK(next_rollout_step(3, all).retires == object_id{4});
}

BOOST_AUTO_TEST_CASE(rollout_waits_for_the_replicas_of_a_member_that_came_back_but_only_until_the_timeout) {
  std::vector<application_replica> all;
  for (std::uint64_t n = 0; n < 6; ++n) all.push_back({{n + 1}, {n % 2 + 1}, true, true});
  all.push_back({{7}, {3}, true});
  all.push_back({{8}, {3}, true});
  BOOST_CHECK(next_rollout_step(6, all) == rollout_step{});
  all[6].is_overdue = true;
  BOOST_CHECK(next_rollout_step(6, all).retires == object_id{7});
}

BOOST_AUTO_TEST_CASE(failed_rollout_adds_missing_replicas_from_the_last_good_version) {
  const rollout_policy failed{.has_last_good = true, .has_failed = true};
  const auto good = [](std::uint64_t n, bool serves) {
    return application_replica{.id = {n}, .on = {n}, .serves = serves, .is_last_good = true};
  };
  std::vector<application_replica> all{good(1, true), good(2, true), {{4}, {1}, true}};
  BOOST_TEST(next_rollout_step(3, all, failed).adds_last_good);
  all.push_back(good(3, false));  // the new replica is still starting
  BOOST_CHECK(next_rollout_step(3, all, failed) == rollout_step{});
  all.push_back({{5}, {3}, true});  // a second replica of the failed version appears
  const auto retired = next_rollout_step(3, all, failed).retires;
  BOOST_CHECK(retired == object_id{4} || retired == object_id{5});
  // The same replica is retired if there is no earlier, working version to return to.
  BOOST_CHECK(next_rollout_step(3, all).retires == retired);
}

BOOST_AUTO_TEST_CASE(stop_first_rollout_never_exceeds_the_replica_count_and_rolls_back_on_failure) {
  for (const bool is_good : {true, false}) {
    rollout_policy policy{
        .stops_first = true, .holds_exclusive_resources = true, .has_last_good = true};
    std::vector<application_replica> all;
    for (std::uint64_t n = 1; n <= 3; ++n)
      all.push_back({.id = {n}, .on = {n}, .serves = true, .is_last_good = true});
    std::uint64_t id = 3;
    for (auto step = next_rollout_step(3, all, policy); step != rollout_step{};
         step = next_rollout_step(3, all, policy)) {
      const bool serves = is_good || step.adds_last_good;
      if (step.adds)
        all.push_back({.id = {++id},
                       .on = {1},
                       .is_current = !step.adds_last_good,
                       .serves = serves,
                       .is_overdue = !serves,
                       .is_last_good = step.adds_last_good});
      policy.has_failed = policy.has_failed || (step.adds && !serves);
      std::erase_if(all, [&](const application_replica& r) { return r.id == step.retires; });
      BOOST_REQUIRE(all.size() <= 3 && serving(all) >= 2 && id < 10);
    }
    BOOST_TEST(serving(all) == 3U);
    BOOST_TEST(std::ranges::count(all, is_good, &application_replica::is_current) == 3);
  }
}

BOOST_AUTO_TEST_CASE(replica_with_data_is_not_replaced_while_it_is_offline_or_stopped) {
  const rollout_policy tied{.stops_first = true, .holds_exclusive_resources = true};
  application_replica only{.id = {1}, .on = {1}, .is_current = true, .is_member_offline = true};
  BOOST_CHECK(next_rollout_step(1, {only}, tied) == rollout_step{});
  BOOST_TEST(next_rollout_step(1, {only}).adds);
  only.is_member_offline = false;
  only.is_displaced = true;
  BOOST_CHECK(next_rollout_step(1, {only}, tied) == rollout_step{});
  BOOST_TEST(next_rollout_step(1, {only}).adds);
}
