#include "http/resources/overview/verdict.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster::http;

namespace {

seen_member voter(const char* name, bool is_reachable = true) {
  seen_member m;
  m.name = name;
  m.role = "voter";
  m.status = "Online";
  m.is_voter = true;
  m.is_reachable = is_reachable;
  return m;
}

seen_cluster three() { return {true, {voter("n1"), voter("n2"), voter("n3")}, {}}; }

}  // namespace

BOOST_AUTO_TEST_SUITE(overview)

BOOST_AUTO_TEST_CASE(three_that_are_there_are_well) {
  const auto v = judge(three());
  BOOST_TEST(v.state == "well");
  BOOST_TEST(v.reasons.empty());
  BOOST_TEST(v.needed == 2U);
  BOOST_TEST(v.may_fail == 1U);
}

BOOST_AUTO_TEST_CASE(each_fault_is_a_reason) {
  const std::pair<void (*)(seen_cluster&), const char*> faults[]{
      {[](seen_cluster& c) { c.members[2].is_reachable = false; }, "n3: cannot be reached"},
      {[](seen_cluster& c) { c.members[2].is_condemned = true; },
       "n3: its state has diverged and is being replaced"},
      {[](seen_cluster& c) { c.members[2].role = "joining"; }, "n3: is joining"},
      {[](seen_cluster& c) { c.members[2].status = "Offline"; }, "n3: is back and catching up"},
      {[](seen_cluster& c) {
         c.members[2].status = "Blocked";
         c.members[2].message = "Needs updating to newer version";
       },
       "n3: Needs updating to newer version"},
      {[](seen_cluster& c) { c.warnings.emplace_back("Storage pool unavailable: no disk"); },
       "Storage pool unavailable: no disk"}};
  for (const auto& [spoil, why] : faults) {
    auto c = three();
    spoil(c);
    const auto v = judge(c);
    BOOST_TEST(v.state == "degraded");
    BOOST_REQUIRE(v.reasons.size() == 1U);
    BOOST_TEST(v.reasons[0] == why);
  }
}

BOOST_AUTO_TEST_CASE(maintenance_is_no_fault) {
  auto c = three();
  c.members[1].status = "Evacuated";
  BOOST_TEST(judge(c).state == "well");
}

BOOST_AUTO_TEST_CASE(without_a_quorum_only_who_is_missing_is_named) {
  seen_cluster c{false, {voter("n1"), voter("n2", false), voter("n3", false)}, {}};
  c.members[0].status = "Offline";  // everybody is, then
  const auto v = judge(c);
  BOOST_TEST(v.state == "no quorum");
  BOOST_TEST(v.may_fail == 0U);
  BOOST_TEST(v.reasons.size() == 2U);
}

BOOST_AUTO_TEST_CASE(unreachable_member_is_listed_before_lesser_problems_of_other_members) {
  auto c = three();
  c.members[0].has_full_disk = true;
  c.members[2].is_reachable = false;
  const auto v = judge(c);
  BOOST_REQUIRE(v.reasons.size() == 2U);
  BOOST_TEST(v.reasons[0] == "n3: cannot be reached");
}

BOOST_AUTO_TEST_CASE(reason_for_missing_files_names_the_instance_and_its_directory) {
  auto c = three();
  c.members[1].without_files = 1;
  c.members[1].one_without_files = "db";
  c.members[1].its_directory = "containers/i7";
  c.members[1].data_dir = "/srv/muster";
  const auto reason = judge(c).reasons.at(0);
  BOOST_TEST(reason.find("(db: containers/i7 in /srv/muster), run incus admin recover on n2") !=
             std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()
