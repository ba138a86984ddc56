#include "actors/scheduler/balance.hpp"
#include "actors/scheduler/occupancy.hpp"
#include "actors/scheduler/scheduler_core.hpp"
#include "actors/scheduler/what_if.hpp"

#include <boost/test/unit_test.hpp>

#include <chrono>
#include <random>

using namespace muster;
using namespace muster::scheduler;

BOOST_AUTO_TEST_SUITE(placement_rules)

namespace {

host online(std::uint64_t id, std::string domain = "default") {
  host h;
  h.id = {id};
  h.name = "n" + std::to_string(id);
  h.architecture = "x86_64";
  h.failure_domain = std::move(domain);
  h.groups = {"default"};
  h.pools = {"p"};
  h.is_online = true;
  return h;
}

fleet of(std::vector<host> hosts, const std::vector<int>& instances = {}) {
  fleet f;
  for (std::size_t i = 0; i < instances.size(); ++i)
    for (int n = 0; n < instances[i]; ++n) f.take(hosts[i].id, {});
  f.set_hosts(std::move(hosts));
  return f;
}

std::string why(const fleet& f, const wish& w, std::uint64_t id, member_id target = {}) {
  const auto placed = place(f, w, target);
  for (const auto& v : placed.verdicts)
    if (v.id.value == id) return v.rejected_by;
  return "not told";
}

}  // namespace

BOOST_AUTO_TEST_CASE(fewest_instances_then_the_lowest_id) {
  const auto f = of({online(1), online(2), online(3), online(4)}, {2, 1, 1, 4});
  const auto p = place(f, {});
  BOOST_CHECK(p.chosen == member_id{2});
  BOOST_TEST(
      told(p) ==
      "n2: chosen among equally suitable members; n3: equally suitable; n1: 1 more; n4: 3 more");
  BOOST_CHECK(!place({}, {}).chosen);
}

struct row {
  const char* what;
  std::function<void(host&, wish&)> change;
  const char* rejected_by;
  bool also_as_target;
};

const std::vector<row>& rows() {
  static const std::vector<row> all{
      {"as it is", [](host&, wish&) {}, "", false},
      {"offline", [](host& h, wish&) { h.is_online = false; }, "offline", false},
      {"evacuated", [](host& h, wish&) { h.is_evacuated = true; }, "evacuated", false},
      {"manual", [](host& h, wish&) { h.takes = "manual"; }, "scheduler.instance=manual", false},
      {"by group only", [](host& h, wish&) { h.takes = "group"; }, "scheduler.instance=group",
       false},
      {"other group", [](host&, wish& w) { w.group = "gpu"; }, "not in the group", false},
      {"other groups of the project", [](host&, wish& w) { w.allowed_groups = {"a", "b"}; },
       "not in a group of the project", true},
      {"architecture", [](host& h, wish& w) { w.architecture = "x86_64", h.architecture = "arm"; },
       "architecture", false},
      {"pool", [](host&, wish& w) { w.takes.pool = "other"; }, "its storage pool is not available",
       false}};
  return all;
}

BOOST_AUTO_TEST_CASE(every_filter_rejects_and_tells_alone_and_with_each_other) {
  for (const auto& a : rows())
    for (const auto& b : rows()) {
      if (&a != &b && std::string(a.rejected_by).starts_with("scheduler.instance") &&
          std::string(b.rejected_by).starts_with("scheduler.instance"))
        continue;  // one key
      auto h = online(1);
      wish w;
      a.change(h, w);
      b.change(h, w);
      const auto f = of({h});
      const bool fits = !*a.rejected_by && !*b.rejected_by;
      BOOST_TEST(static_cast<bool>(place(f, w).chosen) == fits, a.what << " and " << b.what);
      const auto told = why(f, w, 1);
      for (const auto* one : {&a, &b})
        BOOST_TEST(told.find(one->rejected_by) != std::string::npos,
                   a.what << " and " << b.what << ": " << told);
      BOOST_TEST(
          static_cast<bool>(place(f, w, {1}).chosen) == !(a.also_as_target || b.also_as_target),
          a.what << " and " << b.what << ", asked for by name");
    }
}

BOOST_AUTO_TEST_CASE(a_processor_runs_its_older_kind) {
  wish w;
  w.architecture = "i686";
  BOOST_CHECK(place(of({online(1)}), w).chosen);
}

BOOST_AUTO_TEST_CASE(who_takes_by_group_only_is_found_by_group) {
  auto h = online(1);
  h.takes = "group";
  h.groups = {"default", "fast"};
  wish w;
  w.group = "fast";
  BOOST_CHECK(place(of({h}), w).chosen);
  w = {};
  w.allowed_groups = {"fast"};  // of the project: nobody asked for the group
  BOOST_TEST(why(of({h}), w, 1) == "scheduler.instance=group");
}

BOOST_AUTO_TEST_CASE(few_of_many_are_told_of) {
  std::vector<host> all;
  for (std::uint64_t i = 1; i <= 100; ++i) {
    all.push_back(online(i));
    all.back().is_online = i > 50;
  }
  const auto f = of(all);
  const auto p = place(f, {});
  BOOST_TEST(p.verdicts.size() == 2 * verdicts_kept);
  BOOST_TEST(p.others == 100 - 2 * verdicts_kept);
  BOOST_TEST(told(p).ends_with("; and 84 others"));
  BOOST_TEST(choose(f, {}, filter(f, {}), 100).verdicts.size() == 100U);
}

// --- placement groups

namespace {

/// Where so many instances of one group go, one after the other; 0: nowhere.
std::string places(fleet f, together rule, int count) {
  wish w;
  w.takes.beside = "1/web";
  w.near = rule;
  std::string all;
  for (int i = 0; i < count; ++i) {
    const auto on = place(f, w).chosen;
    if (on) f.take(on, w.takes);
    all += std::to_string(on.value);
  }
  return all;
}

}  // namespace

BOOST_AUTO_TEST_CASE(instances_of_a_group_stay_apart_or_together) {
  // n1 and n2 stand in domain a, n3 in b; n3 is the emptiest, then n2.
  const auto f = of({online(1, "a"), online(2, "a"), online(3, "b")}, {5, 2, 0});
  struct {
    together rule;
    const char* expected;
  } const table[] = {
      {{false, false, false}, "32132"},  // spread over members, rather than not at all
      {{false, false, true}, "32100"},   // or not at all
      {{false, true, false}, "32132"},   // over failure domains, and there over members
      {{false, true, true}, "32000"},   {{true, false, false}, "33333"},
      {{true, false, true}, "33333"},   {{true, true, false}, "33333"},
      {{true, true, true}, "33333"},
  };
  for (const auto& [rule, expected] : table)
    BOOST_TEST(places(f, rule, 5) == expected,
               rule.is_compact << rule.over_domains << rule.is_strict);
}

BOOST_AUTO_TEST_CASE(together_strictly_means_nowhere_else) {
  auto f = of({online(1, "a"), online(2, "a"), online(3, "b")});
  f.take({1}, {0, 0, 0, "", "1/web"});
  auto hosts = f.hosts();
  hosts[0].is_online = false;
  f.set_hosts(hosts);
  BOOST_TEST(places(f, {true, false, true}, 1) == "0");
  BOOST_TEST(places(f, {true, true, true}, 1) == "2");
  BOOST_TEST(places(f, {true, false, false}, 1) == "2");
}

// --- resources

namespace {

constexpr std::uint64_t gib = 1ULL << 30;

host measured_host(std::uint64_t id, std::uint64_t memory, std::uint64_t used) {
  auto h = online(id);
  h.has = {{8, 0}, {memory * gib, used * gib}, {{"p", {1000 * gib, 0}}}};
  return h;
}

wish by_resources(std::uint64_t memory) {
  wish w;
  w.by_resources = w.must_fit = true;
  w.takes = {0, memory * gib, 0, "p", ""};
  return w;
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_least_full_by_promises_and_measures) {
  auto f = of({measured_host(1, 16, 2), measured_host(2, 64, 4), measured_host(3, 64, 40)});
  BOOST_CHECK(place(f, by_resources(4)).chosen == member_id{2});
  f.take({2}, {0, 50 * gib, 0, "p", ""});  // promised, and not used yet
  const auto p = place(f, by_resources(4));
  BOOST_CHECK(p.chosen == member_id{1});
  BOOST_TEST(told(p) == "n1: least full; n3: 69 % full; n2: 85 % full");
  BOOST_TEST(why(f, by_resources(20), 1) == "too little memory or disk");
  auto disk = by_resources(1);
  disk.takes.disk = 1001 * gib;
  BOOST_CHECK(!place(f, disk).chosen);
}

BOOST_AUTO_TEST_CASE(nothing_new_where_the_disk_is_full) {
  auto full = measured_host(1, 64, 0);
  full.has.full = {"p"};
  auto f = of({full, measured_host(2, 16, 15)});
  f.take({2}, {});
  wish w;
  w.takes.pool = "p";
  BOOST_CHECK(place(f, w).chosen == member_id{2});
  BOOST_TEST(why(f, w, 1) == "its disk is full");
  BOOST_CHECK(place(f, w, {1}).chosen == member_id{1});  // somebody names it: he is told then
}

BOOST_AUTO_TEST_CASE(who_was_not_measured_comes_last) {
  const auto f = of({online(1), measured_host(2, 16, 15)});
  BOOST_CHECK(place(f, by_resources(0)).chosen == member_id{2});
  BOOST_CHECK(place(f, by_resources(4)).chosen == member_id{1});
}

namespace {

double fullest(const fleet& f) {
  double most = 0;
  for (const auto& h : f.hosts())
    most = std::max(most, static_cast<double>(std::max(h.has.memory.used, f.taken(h.id).memory)) /
                              static_cast<double>(h.has.memory.total));
  return most;
}

/// The best there is: the fullest member is as little full as can be.
double best_of_all(const fleet& f, const load& one, int count) {
  if (count == 0) return fullest(f);
  double best = 1e9;
  for (const auto& h : f.hosts()) {
    auto next = f;
    next.take(h.id, one);
    best = std::min(best, best_of_all(next, one, count - 1));
  }
  return best;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_burst_is_as_good_as_an_exhaustive_search) {
  std::mt19937 chance(7);
  for (int round = 0; round < 200; ++round) {
    std::vector<host> all;
    for (std::uint64_t i = 1; i <= 2 + chance() % 3; ++i)
      all.push_back(measured_host(i, 64 + chance() % 64, 0));
    auto f = of(all);
    const auto w = by_resources(1 + chance() % 9);
    const int count = 1 + static_cast<int>(chance() % 5);
    const auto best = best_of_all(f, w.takes, count);
    for (int i = 0; i < count; ++i) f.take(place(f, w).chosen, w.takes);
    BOOST_TEST(fullest(f) <= best * 1.01);
  }
}

// --- whatever is asked

BOOST_AUTO_TEST_CASE(no_rule_is_ever_broken) {
  std::mt19937 chance(11);
  const auto one_in = [&](unsigned n) { return chance() % n == 0; };
  const std::string groups[] = {"default", "a", "b"};
  for (int round = 0; round < 2000; ++round) {
    std::vector<host> all;
    for (std::uint64_t i = 1; i <= 1 + chance() % 8; ++i) {
      auto h = measured_host(i, 4 + chance() % 12, chance() % 4);
      h.groups = {groups[chance() % 3]};
      h.is_online = !one_in(4);
      h.is_evacuated = one_in(5);
      h.takes = one_in(5) ? "manual" : one_in(5) ? "group" : "";
      all.push_back(h);
    }
    auto f = of(all);
    wish w = by_resources(chance() % 4);
    w.by_resources = one_in(2);
    if (one_in(3)) w.group = groups[chance() % 3];
    if (one_in(3)) w.allowed_groups = {groups[chance() % 3]};
    if (one_in(2)) w.takes.beside = "1/g";
    w.near = {one_in(2), one_in(2), one_in(2)};
    for (int n = 0; n < 6; ++n) {
      const auto p = place(f, w);
      BOOST_REQUIRE(told(place(f, w)) == told(p));  // the same input, the same plan
      if (!p.chosen) break;
      const auto& h = f.hosts()[p.chosen.value - 1];
      BOOST_REQUIRE(h.is_online && !h.is_evacuated && h.takes != "manual");
      BOOST_REQUIRE(w.group.empty() || h.groups[0] == w.group);
      BOOST_REQUIRE(w.allowed_groups.empty() || h.groups == w.allowed_groups);
      const bool is_first = f.group("1/g").empty();
      const bool has_one = f.group("1/g").contains(h.id);
      if (!w.takes.beside.empty() && w.near.is_strict && !w.near.over_domains)
        BOOST_REQUIRE(w.near.is_compact ? is_first || has_one : !has_one);
      f.take(h.id, w.takes);
      BOOST_REQUIRE(f.taken(h.id).memory <= h.has.memory.total);
    }
  }
}

// --- who takes what

BOOST_AUTO_TEST_CASE(choices_count_until_their_records_come) {
  occupancy all;
  all.set_hosts({online(1), online(2)});
  const auto counts = [&] { return all.members().instances(); };
  const auto now = occupancy::clock::now();
  all.reserve({1}, "a", {1}, {}, now);
  all.reserve({1}, "b", {2}, {}, now);
  all.reserve({2}, "a", {2}, {}, now);
  BOOST_CHECK((counts() == std::vector<std::uint32_t>{1, 2}));
  BOOST_TEST(all.coming().size() == 3U);
  all.put({7}, {1}, "b", {2}, {});
  BOOST_TEST(all.coming().size() == 2U);
  BOOST_TEST(all.coming().back().name == "a");
  BOOST_CHECK(all.coming().back().on == member_id{2});
  BOOST_CHECK((counts() == std::vector<std::uint32_t>{1, 2}));
  all.put({7}, {1}, "b", {1}, {1, 1, 1, "p", "1/web"});  // moved
  BOOST_CHECK((counts() == std::vector<std::uint32_t>{2, 1}));
  BOOST_TEST(all.members().group("1/web").size() == 1U);
  all.erase({7});
  all.erase({7});
  BOOST_TEST(all.members().group("1/web").empty());
  all.settle({1}, "a");
  BOOST_CHECK((counts() == std::vector<std::uint32_t>{0, 1}));
  all.settle_old(now + occupancy::reserved_for);
  BOOST_CHECK((counts() == std::vector<std::uint32_t>{0, 0}));
}

BOOST_AUTO_TEST_CASE(equal_wishes_share_a_list_until_the_members_change) {
  auto f = of({online(1), online(2)});
  short_lists lists;
  const auto* first = &lists.of(f, {}, {});
  BOOST_TEST(first == &lists.of(f, {}, {}));
  BOOST_TEST(lists.of(f, {}, {2}).left.size() == 1U);
  f.set_hosts({online(1)});
  lists.clear();
  BOOST_TEST(lists.of(f, {}, {}).left.size() == 1U);
}

// --- what if

BOOST_AUTO_TEST_CASE(roles_and_quorum_after_a_loss) {
  cluster_roles now{{{{1}, {2}, {3}}, {}, {{4}}, {{5}}}, {}, {1}, {}};
  for (std::uint64_t i = 1; i <= 5; ++i)
    now.members.push_back({{i}, "n" + std::to_string(i), "d" + std::to_string(i), true, true});
  const auto one = roles_without({{1}}, now);
  BOOST_TEST(one.has_quorum());
  BOOST_CHECK((one.after.voters == std::vector<member_id>{{2}, {3}, {4}}));
  BOOST_TEST(one.reasons.at({4}).find("n1") != std::string::npos);
  const auto two = roles_without({{1}, {2}}, now);
  BOOST_TEST(!two.has_quorum());
  BOOST_TEST(two.reasons.empty());
  now.members[2].is_online = false;
  BOOST_TEST(roles_without({{2}}, now).left == 1U);
  BOOST_TEST(roles_without({{3}}, now).left == 2U);
}

BOOST_AUTO_TEST_CASE(what_was_on_the_lost_goes_elsewhere_if_it_fits) {
  auto f = of({measured_host(1, 8, 0), measured_host(2, 8, 0), measured_host(3, 8, 0)});
  std::vector<stranded> all;
  for (const auto& [name, size] : {std::pair{"a", 2}, {"b", 6}, {"c", 7}, {"d", 9}}) {
    auto w = by_resources(static_cast<std::uint64_t>(size));
    f.take({1}, w.takes);
    all.push_back({name, {1}, w});
  }
  std::string to;
  for (const auto& one : resettle(f, {{1}}, all))
    to += one.name + std::to_string(one.there.chosen.value) + " ";
  BOOST_TEST(to == "d0 c2 b3 a3 ");
}

// --- balance

namespace {

/// Members with 100 GB and 100 processors each, so full by their instances alone.
fleet loaded(std::size_t members, const std::vector<movable>& all) {
  std::vector<host> hosts;
  for (std::uint64_t id = 1; id <= members; ++id) {
    hosts.push_back(online(id));
    hosts.back().has.memory.total = 100'000;
    hosts.back().has.cpus.total = 100;
  }
  for (const auto& m : all) {
    auto& has = hosts[m.on.value - 1].has;
    has.memory.used += m.memory;
    has.cpus.used = (has.cpus.used * 1000 + m.milli_cpus) / 1000;
  }
  fleet f;
  f.set_hosts(std::move(hosts));
  return f;
}

std::vector<movable> some(std::size_t count, std::size_t members, std::mt19937_64& chance) {
  std::vector<movable> all;
  for (std::size_t i = 0; i < count; ++i)
    all.push_back({{1}, {i + 1}, {1 + chance() % chance() % members}, 100 + chance() % 500, 0});
  return all;
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_fullest_gives_to_the_emptiest) {
  std::vector<movable> all{
      {{1}, {1}, {1}, 9000, 0}, {{1}, {2}, {1}, 30'000, 0}, {{1}, {3}, {2}, 5000, 0}};
  const auto moves = balance(loaded(3, all), all, {});
  BOOST_REQUIRE(moves.size() == 1U);
  BOOST_TEST(moves[0].which == 0U);  // the larger one would make n3 the fullest
  BOOST_TEST(moves[0].to.value == 3U);
  BOOST_TEST(balance(loaded(3, all), all, {99}).size() == 1U);  // n3 has nothing
  all.push_back({{1}, {4}, {3}, 2000, 0});
  BOOST_TEST(balance(loaded(3, all), all, {99}).empty());
  all[0].what.architecture = all[1].what.architecture = "riscv64";
  BOOST_TEST(balance(loaded(3, all), all, {}).empty());
  BOOST_TEST(balance(loaded(1, {}), {}, {}).empty());
}

/// Each round is one of `cluster.rebalance.interval`; loads wander a little meanwhile.
BOOST_AUTO_TEST_CASE(it_comes_to_rest) {
  std::mt19937_64 chance(11);
  for (int n = 0; n < 50; ++n) {
    auto all = some(200, 10, chance);
    std::size_t moved = 0;
    std::size_t late = 0;
    for (int round = 0; round < 1000; ++round) {
      for (auto& m : all) m.memory = m.memory * (995 + chance() % 11) / 1000;
      for (const auto& s : balance(loaded(10, all), all, {20, 3})) {
        all[s.which].on = s.to;
        ++moved;
        late += round >= 500 ? 1 : 0;
      }
    }
    BOOST_TEST(moved < 400U);
    BOOST_TEST(late < 60U);
  }
}

BOOST_AUTO_TEST_CASE(plans_for_many_are_quick) {
  const auto timed = [](const char* what, const auto& plan) {
    const auto begin = std::chrono::steady_clock::now();
    plan();
    const auto took = std::chrono::steady_clock::now() - begin;
    BOOST_TEST_MESSAGE(what << ": "
                            << std::chrono::duration_cast<std::chrono::microseconds>(took).count()
                            << " us");
  };
  std::mt19937_64 chance(12);
  const auto all = some(10'000, 100, chance);
  const auto f = loaded(100, all);
  timed("10 moves among 100 members with 10,000 instances",
        [&] { BOOST_TEST(balance(f, all, {10, 10}).size() == 10U); });
  std::vector<stranded> lost;
  for (int i = 0; i < 1000; ++i) lost.push_back({"i" + std::to_string(i), {1}, {}});
  timed("1,000 instances leave one of 100 members",
        [&] { BOOST_TEST(resettle(f, {{1}}, lost).back().there.chosen.value != 1U); });
}

BOOST_AUTO_TEST_SUITE_END()
