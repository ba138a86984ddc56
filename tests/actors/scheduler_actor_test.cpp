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

BOOST_AUTO_TEST_CASE(copy_counts_on_its_target_while_its_record_names_the_member_of_its_source) {
  scheduled s;
  placement_wish copy;
  copy.copied_on = {3};
  const auto target = s.choose("a", copy)->chosen;
  auto i = an_instance(s.w, "a");
  i.owner = copy.copied_on;
  BOOST_REQUIRE(s.w.apply(create_object{i}).done);
  s.changes->put(s.w.last);
  BOOST_CHECK(target == member_id{1});
  BOOST_CHECK(s.choose("b")->chosen == member_id{2});
}

BOOST_AUTO_TEST_CASE(ranking_for_a_plan_counts_launches_and_the_earlier_instances_of_the_plan) {
  scheduled s;
  BOOST_CHECK(s.choose("a")->chosen == member_id{1});
  const planned_move move{.assigned = {{member_id{2}, load{}}}};
  BOOST_CHECK(s.actors.ask<placement_reply>(s.chooser, rank_next{move}).decision->chosen ==
              member_id{3});
  BOOST_CHECK(s.choose("b")->chosen == member_id{2});
}

BOOST_AUTO_TEST_CASE(only_replicas_within_one_interval_of_the_newest_are_candidates) {
  scheduled s;
  const planned_move move{
      .replicas = {{{3}, 2, 4000}, {{2}, 2, 9000}, {{1}, 2, 9001}, {{4}, 1, 4000}},
      .sync_interval_ms = 5000};
  const auto ranked = s.actors.ask<placement_reply>(s.chooser, rank_next{move}).decision;
  std::vector<bool> accepted;
  for (const auto& one : ranked->verdicts) accepted.push_back(one.rejected_by.empty());
  BOOST_CHECK(ranked->chosen == member_id{3});
  BOOST_CHECK((accepted == std::vector{true, true, false, false}));
}

BOOST_AUTO_TEST_CASE(rebalancing_obeys_a_strict_placement_group) {
  scheduled s;
  placement_wish web;
  web.bounds.takes.beside = "1/web";
  web.bounds.near.is_strict = true;
  balance_request request;
  request.hosts = s.actors.ask<fleet>(s.chooser, show_fleet{}).hosts();
  request.hosts.resize(2);
  request.hosts[0].has = {{4, 4}, {1000, 900}, {}};
  request.hosts[1].has = {{4, 0}, {1000, 100}, {}};
  request.instances.push_back({.home = {}, .id = {}, .on = {1}, .memory = 100, .what = web.bounds});
  const auto moves = [&] {
    return s.actors.ask<balance_reply>(s.chooser, balance_next{request}).moves.size();
  };
  BOOST_CHECK(s.choose("a", web)->chosen == member_id{1});
  BOOST_TEST(moves() == 1U);
  BOOST_CHECK(s.choose("b", web)->chosen == member_id{2});
  BOOST_TEST(moves() == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
