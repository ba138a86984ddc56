#include "actors/scheduler/scheduler_actor.hpp"

#include "tests/actors/stepped.hpp"

using namespace muster;
using namespace muster::scheduler;

namespace {

placement_wish looking() {
  placement_wish w;
  w.only_look = true;
  return w;
}
placement_wish given_up() {
  placement_wish w;
  w.is_given_up = true;
  return w;
}

/// The scheduler of a cluster of three members.
struct scheduled {
  stepped actors;
  world w = cluster_of({"n2", "n3"});
  std::set<member_id> online;
  bool leads = true;
  std::shared_ptr<changed_rows> changes = std::make_shared<changed_rows>();
  scheduler_handle chooser;

  scheduled() {
    for (const auto& m : w.state.all<member>()) online.insert(m.id());
    scheduler_settings with;
    with.view = [this] { return std::make_unique<storage::map_view>(w.state); };
    with.online = [this] { return online; };
    with.leads = [this] { return leads; };
    with.changes = changes;
    with.measure = [] { return std::map<member_id, measured>{}; };
    with.stop = [](const failure& why) { BOOST_FAIL(why.detail); };
    chooser = actors.spawn(scheduler_actor, with);
    actors.tell(chooser, rows_replaced{});
  }
  ~scheduled() { actors.end(chooser); }

  result<placement> choose(const std::string& name, placement_wish request = {}) {
    request.project = a_profile(w, "x").head.project;
    request.name = name;
    return actors.ask<placement_reply>(chooser, place_next{std::move(request)}).decision;
  }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(scheduler_actor_itself)

/// A placement counts towards the member's load even before the instance's record is committed.
BOOST_AUTO_TEST_CASE(burst_of_placements_spreads_over_the_members) {
  scheduled s;
  std::set<member_id> chosen;
  for (const char* name : {"a", "b", "c"}) chosen.insert(s.choose(name)->chosen);
  BOOST_TEST(chosen.size() == 3U);
  const auto looked = s.choose("d", looking());
  BOOST_TEST(looked->coming.size() == 3U);
}

BOOST_AUTO_TEST_CASE(abandoned_placement_stops_counting_towards_the_load_of_its_member) {
  scheduled s;
  const auto first = s.choose("a")->chosen;
  BOOST_REQUIRE(s.choose("a", given_up()).ok());
  BOOST_CHECK(s.choose("b")->chosen == first);
}

BOOST_AUTO_TEST_CASE(offline_member_is_not_chosen) {
  scheduled s;
  s.online = {{2}};
  for (const char* name : {"a", "b"}) BOOST_CHECK(s.choose(name)->chosen == member_id{2});
  s.online.clear();
  BOOST_CHECK(s.choose("c")->chosen == member_id{});
}

BOOST_AUTO_TEST_CASE(only_the_leader_places_instances) {
  scheduled s;
  s.leads = false;
  const auto placed = s.choose("a");
  BOOST_REQUIRE(!placed);
  BOOST_CHECK(placed.error().code == errc::not_leader);
}

/// An instance's record replaces the reservation that was made for it.
BOOST_AUTO_TEST_CASE(created_instance_is_not_counted_twice_in_the_load_of_its_member) {
  scheduled s;
  const auto first = s.choose("a")->chosen;
  auto i = an_instance(s.w, "a");
  i.owner = first;
  BOOST_REQUIRE(s.w.apply(create_object{i}).done);
  s.changes->put(s.w.last);
  s.actors.tell(s.chooser, look_at_rows{});
  const auto looked = s.choose("b", looking());
  BOOST_TEST(looked->coming.empty());
  BOOST_CHECK(looked->chosen != first);
}

BOOST_AUTO_TEST_SUITE_END()
