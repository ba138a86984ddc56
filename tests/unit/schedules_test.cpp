#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/pools/volumes/volume_upkeep.hpp"
#include "tests/unit/state_world.hpp"

using namespace muster;

namespace {

constexpr std::uint64_t minute_ms = 1'700'000'040'000;  ///< a time exactly at the start of a minute

instance_snapshot taken(const instance& of, std::string name) {
  instance_snapshot s;
  s.head.project = {of.head.id.value};
  s.home = of.head.project;
  s.name = std::move(name);
  return s;
}

}  // namespace

BOOST_AUTO_TEST_CASE(scheduled_snapshot_is_taken_even_if_another_snapshot_was_created_in_the_same_minute) {
  auto w = cluster_of_one();
  auto i = an_instance(w, "c1");
  i.config = {{"snapshots.schedule", "* * * * *"}, {"snapshots.pattern", "auto%d"}};
  i.head.id = w.apply(create_object{i}).id;
  w.now_ms = minute_ms + 10;
  BOOST_REQUIRE(w.apply(create_object{taken(i, "auto0")}).done);
  const auto due = [&](std::uint64_t began_ms) {
    return instances::scheduled_snapshot(w.state, i, true, began_ms, minute_ms + 9'000);
  };
  const auto next = due(minute_ms - 1);
  BOOST_REQUIRE(next && *next);
  BOOST_TEST((*next)->name == "auto1");
  // After a restart within this minute, the previous process may have taken the snapshot.
  const auto after_restart = due(minute_ms + 20);
  BOOST_REQUIRE(after_restart);
  BOOST_TEST(!after_restart->has_value());
}

BOOST_AUTO_TEST_CASE(snapshots_at_startup_and_of_stopped_instances_are_taken_only_if_configured) {
  auto w = cluster_of_one();
  auto i = an_instance(w, "c1");
  const auto at_start = [&](const char* schedule) {
    i.config["snapshots.schedule"] = schedule;
    const auto due = instances::start_snapshot(w.state, i, minute_ms);
    return due && *due && (*due)->expires_ms == minute_ms + 3'600'000;
  };
  i.config["snapshots.expiry"] = "1H";
  BOOST_TEST((at_start("@startup") && at_start("* * * * *, @startup")));
  BOOST_TEST(!(at_start("* * * * *") || at_start("")));
  const auto of_stopped = [&](const char* value) {
    i.config["snapshots.schedule"] = "* * * * *";
    i.config["snapshots.schedule.stopped"] = value;
    return instances::scheduled_snapshot(w.state, i, false, 0, minute_ms)->has_value();
  };
  BOOST_TEST((of_stopped("true") && !of_stopped("false") && !of_stopped("")));
}

BOOST_AUTO_TEST_CASE(schedule_with_an_invalid_snapshot_pattern_reports_the_reason) {
  auto w = cluster_of_one();
  auto i = an_instance(w, "c1");
  i.config = {{"snapshots.schedule", "* * * * *"}, {"snapshots.pattern", "x%d%d"}};
  const auto due = instances::scheduled_snapshot(w.state, i, true, 0, minute_ms);
  BOOST_REQUIRE(!due);
  BOOST_TEST(due.error().detail == "Snapshot pattern may contain '%d' only once");
  volume v;
  v.config = i.config;
  BOOST_TEST(!volumes::next_snapshot(w.state, v, minute_ms).ok());
}
