#include "storage/instances/replicas_core.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::instances;

namespace {

sync_manifest manifest_of(std::uint64_t generation, std::uint64_t number) {
  sync_manifest n{"c1", "u1", {generation, "tree-5"}, number, "overlay", "tree-5", {"a-1", "b-2"}};
  n.volumes = {{12, "v-1", {"d-4", "e-5"}}, {13, "v-2"}};
  n.received_ms = 7;
  return n;
}

using ids = std::vector<member_id>;
using names = std::vector<std::string>;

}  // namespace

BOOST_AUTO_TEST_SUITE(replicas)

BOOST_AUTO_TEST_CASE(sync_manifest_round_trips_and_invalid_text_is_refused) {
  const auto note = manifest_of(3, 40);
  const auto text = text_of(note);
  BOOST_REQUIRE(parse_sync_manifest(text).ok());
  BOOST_CHECK(*parse_sync_manifest(text) == note);
  for (std::size_t n = 0; n < text.size(); ++n)
    BOOST_TEST(!parse_sync_manifest(text.substr(0, n)).ok());
  for (const char* name : {"..", "a/b", "", "A"}) {
    auto wrong = note;
    wrong.dir = name;
    BOOST_TEST(!parse_sync_manifest(text_of(wrong)).ok());
  }
}

BOOST_AUTO_TEST_CASE(snapshot_name_encodes_the_generation_and_number_of_its_sync) {
  BOOST_CHECK(parts_of(manifest_of(3, 40)) ==
              (names{"snapshot-a-1", "snapshot-b-2", "round-3-40", "snapshot-d-4", "snapshot-e-5",
                     "volume-12-3-40", "volume-13-3-40"}));
  BOOST_CHECK(snapshots_in(manifest_of(3, 40)) == (names{"a-1", "b-2", "d-4", "e-5"}));
  BOOST_CHECK(number_of_part("round-3-40") == (sync_number{3, 40}));
  BOOST_CHECK(number_of_part("volume-12-3-40", 12) == (sync_number{3, 40}));
  BOOST_TEST(!number_of_part("volume-12-3-40"));
  BOOST_TEST(!number_of_part("volume-12-3-40", 1));
  for (const char* name : {"round-3", "round-3-", "round--4", "snapshot-3-40", "round-3-4x", ""})
    BOOST_TEST(!number_of_part(name));
}

BOOST_AUTO_TEST_CASE(replica_is_never_overwritten_by_an_older_sync) {
  BOOST_TEST(may_follow({}, manifest_of(1, 1)));
  BOOST_TEST(may_follow(manifest_of(3, 40), manifest_of(3, 41)));
  BOOST_TEST(may_follow(manifest_of(3, 40), manifest_of(4, 1)));
  BOOST_TEST(!may_follow(manifest_of(3, 40), manifest_of(3, 40)));
  BOOST_TEST(!may_follow(manifest_of(3, 40), manifest_of(2, 90)));
}

BOOST_AUTO_TEST_CASE(source_member_keeps_the_snapshots_that_replicas_need_as_the_base_of_an_incremental_sync) {
  const std::vector<std::string> have{"round-3-1", "round-3-2", "round-3-3",  "round-3-4",
                                      "round-2-9", "round-2-8", "snapshot-a", "snapshot-b"};
  BOOST_CHECK(unneeded_parts(have, {"a", "b"}, {{{2}, names{"round-3-2"}}}) ==
              (std::vector<std::string>{"round-3-3", "round-3-1", "round-2-9", "round-2-8"}));
  // Member 3 has not reported its snapshots. After a failover, it may still have the last sync of
  // the instance's previous generation ("round-2-9"), so that snapshot is kept.
  BOOST_CHECK(unneeded_parts(have, {"a"}, {{{2}, names{"round-3-4"}}, {{3}, std::nullopt}}) ==
              (std::vector<std::string>{"snapshot-b", "round-3-1", "round-2-8"}));
}

BOOST_AUTO_TEST_CASE(volume_snapshots_of_an_obsolete_sync_are_deleted_with_the_instance_snapshot) {
  const names have{"round-3-1",     "round-3-2",  "round-3-3",  "volume-12-3-1", "volume-12-3-2",
                   "volume-12-3-3", "snapshot-a", "snapshot-v", "volume-x"};
  BOOST_CHECK(unneeded_parts(have, {"a", "v"}, {{{2}, names{"round-3-2"}}}) ==
              (names{"round-3-1", "volume-12-3-1", "volume-x"}));
}

BOOST_AUTO_TEST_CASE(last_replica_is_not_deleted) {
  BOOST_TEST(may_drop_replica({true, true, 1}));
  BOOST_TEST(!may_drop_replica({true, true, 0}));
  BOOST_TEST(may_drop_replica({false, true, 0}));
  BOOST_TEST(!may_drop_replica({false, false, 0}));
}

BOOST_AUTO_TEST_CASE(replica_placement_prefers_other_failure_domains_and_keeps_existing_members) {
  const std::vector<replica_candidate> others{{{5}, false, 0}, {{6}, true, 4}, {{7}, true, 1}};
  BOOST_CHECK(choose_replica_members(1, {}, others) == (ids{{7}}));
  BOOST_CHECK(choose_replica_members(2, {}, others) == (ids{{7}, {6}}));
  BOOST_CHECK(choose_replica_members(0, {{{2}}}, others).empty());
  BOOST_CHECK(choose_replica_members(1, {{{2}}}, others) == (ids{{2}}));
  // An offline member is replaced, and keeps its replica until the new member has a complete one.
  BOOST_CHECK(choose_replica_members(1, {{{2}, false}}, others) == (ids{{2}, {7}}));
  BOOST_CHECK(choose_replica_members(1, {{{2}, false}, {{7}}}, {}) == (ids{{2}, {7}}));
  BOOST_CHECK(choose_replica_members(1, {{{2}, false}, {{7}, true, false, true}}, {}) ==
              (ids{{7}}));
  BOOST_CHECK(choose_replica_members(1, {{{2}, false, true}, {{7}, true, false, true}}, {}) ==
              (ids{{2}, {7}}));
  BOOST_CHECK(choose_replica_members(1, {{{2}}, {{7}, true, false, true}}, {}) == (ids{{7}}));
}

BOOST_AUTO_TEST_SUITE_END()
