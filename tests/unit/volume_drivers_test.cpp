#include "actors/host/volume_drivers/ceph/rbd_storage.hpp"
#include "actors/host/volume_drivers/lvm/changed_blocks.hpp"
#include "actors/host/volume_drivers/lvm/volume_group.hpp"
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

BOOST_AUTO_TEST_CASE(thin_pool_reports_a_shortage_of_data_or_metadata_space_in_any_locale) {
  const auto shortage = [](const std::string& percents) {
    const auto all = lvm::parse_listing("  pool|twi-aotz--||||4096|65536|" + percents).value();
    return lvm::shortage_of(lvm::thin_pool("vg/pool"), all.at(0), lvm::warning_percent);
  };
  BOOST_TEST(shortage("79.99|10.00") == "");
  BOOST_TEST(shortage("80,00|10,00").ends_with("lvextend --size +SIZE vg/pool"));
  BOOST_TEST(shortage("1.00|80.50").ends_with("lvextend --poolmetadatasize +SIZE vg/pool"));
  BOOST_TEST(!lvm::parse_listing("pool|twi-aotz--").ok());
}

BOOST_AUTO_TEST_CASE(changed_blocks_are_taken_only_from_a_complete_report) {
  const std::string start = R"(<superblock uuid="">
    <same begin="0" length="1"/>
    <different begin="1" length="2"/>
    <left_only begin="5" length="1"/>
    <range_mapping origin_begin="7" data_begin="3" length="2" time="0"/>
    <single_mapping origin_block="9" data_block="4" time="0"/>
)";
  BOOST_CHECK(lvm::parse_ranges(start + "</superblock>", 10).value() == (lvm::block_ranges{{10, 20}, {50, 10, true}, {70, 20}, {90, 10}}));
  BOOST_TEST(!lvm::parse_ranges(start, 10).ok());
  BOOST_TEST(!lvm::parse_ranges(start + "<unknown/>\n</superblock>", 10).ok());
}

BOOST_AUTO_TEST_CASE(catalog_entries_are_read_from_a_hex_dump_unless_it_is_truncated) {
  const std::string first = "1.2\nvalue (19 bytes) :\n00000000  61 62  |ab,10.0.0.1:0/12|\n";
  const auto all = ceph::parse_entries(first + "00000010  33 34 35  |345|\n00000013\n\n1.3\nvalue (3 bytes) :\n00000000  61 62 2c  |ab,|\n00000003");
  BOOST_CHECK(all.value() == (storage::catalog_entries{{"1.2", {"ab", "10.0.0.1:0/12345"}}, {"1.3", {"ab"}}}));
  BOOST_TEST(!ceph::parse_entries(first).ok());
}
