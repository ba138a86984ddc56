#include "actors/host/volume_drivers/zfs/family.hpp"
#include "actors/host/volume_drivers/zfs/zpool.hpp"
#include "storage/instances/stream_plan.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;

namespace {

/// Parses lines of NAME GUID ORIGIN HOLDS TOKEN RELEASED, after a line for the family "t/f".
zfs::listing family_of(std::string text) {
  text.insert(0, "t/f 0 - - - f\n");
  std::ranges::replace(text, ' ', '\t');
  return zfs::parse_listing(text).value();
}

std::string cleanup_of(const std::string& text) {
  std::string steps;
  for (const auto& step : zfs::cleanup_steps(family_of(text))) steps += step.at(1) + " " + step.at(2) + ";";
  return steps;
}

std::string streams_for(const std::vector<instances::missing_part>& missing, const string_map& remote) {
  std::string text;
  for (const auto& one : instances::plan_streams(missing, remote)) text += one.name + ":" + one.base_state + ">" + one.state + one.resume_token + " ";
  return text;
}

}  // namespace

BOOST_AUTO_TEST_CASE(cleanup_destroys_only_what_was_released) {
  BOOST_TEST(cleanup_of("t/f/a 1 - - - f\nt/f/a@muster-sync-1 2 - 0 - f\nt/f/a@daily 3 - 0 - f") == "");
  BOOST_TEST(cleanup_of("t/f/a 1 - - - a") == "destroy t/f/a;");
  BOOST_TEST(cleanup_of("t/f/renamed 1 - - - a") == "");
  BOOST_TEST(cleanup_of("") == "destroy t/f;");
}

BOOST_AUTO_TEST_CASE(cleanup_spares_foreign_and_held_snapshots) {
  BOOST_TEST(cleanup_of("t/f/a 1 - - - a\nt/f/a@daily 2 - 0 - a") == "");
  BOOST_TEST(cleanup_of("t/f/a 1 - - - f\nt/f/a@muster-origin-b 2 - 1 - f") == "");
  BOOST_TEST(cleanup_of("t/f/a 1 - - - f\nt/f/a@muster-origin-b 2 - 0 - f") == "destroy t/f/a@muster-origin-b;");
}

BOOST_AUTO_TEST_CASE(cleanup_promotes_only_a_complete_clone_that_is_needed) {
  const std::string released = "t/f/a 1 - - - a\nt/f/a@muster-origin-b 2 - 0 - a\nt/f/b 3 t/f/a@muster-origin-b - ";
  BOOST_TEST(cleanup_of(released + "- f") == "promote t/f/b;");
  BOOST_TEST(cleanup_of(released + "token f") == "");
  BOOST_TEST(cleanup_of(released + "- b") == "destroy t/f/b;");
}

BOOST_AUTO_TEST_CASE(history_follows_origins_and_skips_foreign_and_later_snapshots) {
  const auto all = family_of(
      "t/f/a 1 - - - f\nt/f/a@muster-sync-1 2 - 0 - f\nt/f/a@daily 3 - 0 - f\nt/f/a@muster-origin-b 4 - 0 - f\n"
      "t/f/b 5 t/f/a@muster-origin-b - - f\nt/f/a@muster-sync-2 6 - 0 - f\nt/f/b@muster-sync-3 7 - 0 - f");
  BOOST_TEST(zfs::history_of(all, "t/f/b@muster-sync-3") == (std::vector<std::string>{"7", "4", "2"}));
  BOOST_TEST(!zfs::parse_listing("t/f\t1").ok());
}

BOOST_AUTO_TEST_CASE(dataset_name_cannot_be_an_option_or_a_snapshot) {
  BOOST_TEST(zfs::is_dataset_name("tank/incus-1"));
  for (const char* name : {"", "-f", "tank@daily", "tank#mark", "tank%", "a\nb"}) BOOST_TEST(!zfs::is_dataset_name(name), name);
}

BOOST_AUTO_TEST_CASE(data_that_a_snapshot_shares_with_its_instance_is_sent_once) {
  const std::vector<instances::missing_part> missing{{"snapshot", "f", {"s", "fork", "old"}}, {"live", "f", {"new", "between", "fork", "old"}}};
  BOOST_TEST(streams_for(missing, {}) == "base-fork:>fork snapshot:fork>s live:fork>new ");
  BOOST_TEST(streams_for(missing, {{"last", "old"}}) == "base-fork:old>fork snapshot:fork>s live:fork>new ");
  BOOST_TEST(streams_for(missing, {{"uncommitted:base-fork", "fork"}, {"uncommitted:snapshot", "s"}}) == "live:fork>new ");
}

BOOST_AUTO_TEST_CASE(interrupted_stream_is_resumed_if_the_owner_still_has_its_state) {
  const string_map remote{{"uncommitted:first", "1 +token"}};
  BOOST_TEST(streams_for({{"second", "f", {"2", "1"}}}, remote) == "first:>1+token second:1>2 ");
  BOOST_TEST(streams_for({{"second", "f", {"2"}}}, remote) == "second:>2 ");
}
