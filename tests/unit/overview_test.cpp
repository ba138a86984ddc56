#include "tests/unit/surveyed_world.hpp"

using namespace muster;

BOOST_FIXTURE_TEST_SUITE(overview, surveyed_world)

BOOST_AUTO_TEST_CASE(three_that_are_there_are_well) {
  const auto v = verdict();
  BOOST_TEST(v.state == "well");
  BOOST_TEST(v.reasons.empty());
  BOOST_TEST(v.needed == 2U);
  BOOST_TEST(v.may_fail == 1U);
}

BOOST_AUTO_TEST_CASE(each_fault_is_a_reason) {
  const std::pair<void (*)(surveyed_world&), const char*> faults[]{
      {[](surveyed_world& c) { c.seen.members[2].is_reachable = false; }, "n3: cannot be reached"},
      {[](surveyed_world& c) { c.seen.members[2].is_condemned = true; },
       "n3: its state has diverged and is being replaced"},
      {[](surveyed_world& c) { c.seen.members[2].role = "joining"; }, "n3: is joining"},
      {[](surveyed_world& c) { c.seen.members[2].status = "Offline"; }, "n3: is back and catching up"},
      {[](surveyed_world& c) {
         c.seen.members[2].status = "Blocked";
         c.seen.members[2].message = "Needs updating to newer version";
       },
       "n3: Needs updating to newer version"},
      {[](surveyed_world& c) { c.must(raise_warning{"Storage pool unavailable", {}, {}, "no disk"}); },
       "Storage pool unavailable: no disk"}};
  for (const auto& [spoil, why] : faults) {
    surveyed_world c;
    spoil(c);
    const auto v = c.verdict();
    BOOST_TEST(v.state == "degraded");
    BOOST_REQUIRE(v.reasons.size() == 1U);
    BOOST_TEST(v.reasons[0] == why);
  }
}

BOOST_AUTO_TEST_CASE(maintenance_is_no_fault) {
  seen.members[1].status = "Evacuated";
  BOOST_TEST(verdict().state == "well");
}

BOOST_AUTO_TEST_CASE(without_a_quorum_the_loss_and_the_missing_members_are_named) {
  seen.has_quorum = seen.members[1].is_reachable = seen.members[2].is_reachable = false;
  seen.members[0].status = "Offline";  // everybody is, then
  const auto v = verdict();
  BOOST_TEST(v.state == "no quorum");
  BOOST_TEST(v.may_fail == 0U);
  const std::vector<std::string> wanted{"n1: has lost contact with the majority of the voters", "n2: cannot be reached",
                                        "n3: cannot be reached"};
  BOOST_TEST(v.reasons == wanted, boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(unreachable_member_is_listed_before_lesser_problems_of_other_members) {
  seen.members[0].has_full_disk = true;
  seen.members[2].is_reachable = false;
  const auto v = verdict();
  BOOST_REQUIRE(v.reasons.size() == 2U);
  BOOST_TEST(v.reasons[0] == "n3: cannot be reached");
}

BOOST_AUTO_TEST_CASE(advice_for_missing_files_names_the_instance_and_its_directory) {
  auto row = an_instance(*this, "db");
  row.head.id = {7};
  row.owner = seen.members[1].id;
  row.status = instance_status::error;
  put(row);
  seen.without_files = {row.owner};
  seen.members[1].data_dir = "/srv/muster";
  BOOST_TEST(verdict().reasons.at(0).ends_with("/srv/muster"));
  BOOST_TEST(advice().find("(db: containers/i7 in the data directory). Then run this on n2, and start the instances: "
                           "incus admin recover") != std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()
