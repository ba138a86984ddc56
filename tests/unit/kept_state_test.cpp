#include "actors/state/volumes.hpp"
#include "schemas/codec/levels.hpp"
#include "state_world.hpp"

using namespace muster;

namespace {

struct kept_world {
  world w;
  instance i;

  explicit kept_world(std::uint32_t level = levels::second)
      : w(cluster_of_one(level)), i(an_instance(w, "c1")) {
    i.config = {{"user.a", "old"}};
    i.head.id = w.apply(create_object{i}).id;
  }
  outcome snapshot(const std::string& name) {
    instance_snapshot s;
    s.head.project = {i.head.id.value};
    s.home = i.head.project;
    s.name = name;
    s.uuid = "files-of-" + name;
    s.was = i;
    s.was.head = {};
    return w.apply(create_object{s});
  }
  volume a_volume(const std::string& name) {
    volume v;
    v.head.project = i.head.project;
    v.name = name;
    v.uuid = "u-" + name;
    v.pool = *w.state.find(table::storage_pool, {}, "p");
    v.owner = {1};
    return v;
  }
  void add_pool() {
    storage_pool p;
    p.name = "p";
    p.driver = "dir";
    BOOST_REQUIRE(w.apply(create_object{p}).done);
  }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(what_is_kept)

/// Members of an earlier version would have another state.
BOOST_AUTO_TEST_CASE(names_begin_with_a_digit_once_all_members_take_them) {
  for (const auto level : {levels::first, levels::second, levels::third}) {
    kept_world k(level);
    const auto other = an_instance(k.w, "1c");
    BOOST_TEST(!k.w.apply(create_object{other}).done);
    BOOST_REQUIRE(k.w.apply(raise_level{levels::fourth}).done);
    const auto made = k.w.apply(create_object{other});
    BOOST_REQUIRE(made.done);
    BOOST_TEST(k.w.apply(rename_object{{table::instance, other.head.project, made.id}, "2c"}).done);
  }
}

BOOST_AUTO_TEST_CASE(names_of_snapshots_are_of_their_instance) {
  kept_world k;
  BOOST_TEST(k.snapshot("s").done);
  BOOST_TEST((k.snapshot("s").why.code == errc::conflict));
  for (const char* bad : {"", "a/b", "..", "a b", "a\n"}) BOOST_TEST(!k.snapshot(bad).done);
  auto other = an_instance(k.w, "c2");
  other.head.id = k.w.apply(create_object{other}).id;
  k.i = other;
  BOOST_TEST(k.snapshot("s").done);
  k.i.head.id = {999};
  BOOST_TEST((k.snapshot("t").why.code == errc::not_found));
}

BOOST_AUTO_TEST_CASE(a_restore_is_one_entry_and_keeps_what_is_not_the_snapshots) {
  kept_world k;
  const auto s = k.snapshot("s").id;
  auto next = k.i;
  next.config = {{"user.a", "new"}};
  BOOST_TEST(k.w.apply(replace_object{next, {}}).done);
  BOOST_TEST(!k.w.apply(restore_instance{key_of(k.i), 7, s, "tree-1"}).done);  // of an older owner
  BOOST_TEST(k.w.apply(restore_instance{key_of(k.i), 1, s, "tree-1"}).done);
  const auto now = *k.w.state.row<instance>(k.i.head.project, k.i.head.id);
  BOOST_TEST(now.config.at("user.a") == "old");
  BOOST_TEST(now.tree == "tree-1");
  BOOST_TEST(now.name == "c1");
  BOOST_TEST(k.w.apply(replace_object{next, {}}).done);  // users do not change where files are
  BOOST_TEST(k.w.state.row<instance>(k.i.head.project, k.i.head.id)->tree == "tree-1");
}

BOOST_AUTO_TEST_CASE(a_restore_keeps_the_replicas_only_from_the_seventh_level_on) {
  for (const auto level : {levels::sixth, levels::seventh}) {
    kept_world k(level);
    const auto s = k.snapshot("s").id;
    auto next = k.i;
    next.config["cluster.replicas"] = "1";
    BOOST_REQUIRE(k.w.apply(replace_object{next, {}}).done);
    BOOST_REQUIRE(k.w.apply(restore_instance{key_of(k.i), 1, s, "tree-1"}).done);
    const auto now = *k.w.state.row<instance>(k.i.head.project, k.i.head.id);
    BOOST_TEST(now.config.contains("cluster.replicas") == (level == levels::seventh));
  }
}

/// Each entry names what it was based on, and finds it changed.
BOOST_AUTO_TEST_CASE(late_entries_about_an_instance_are_refused) {
  kept_world k;
  BOOST_REQUIRE(k.w.apply(raise_level{levels::third}).done);
  BOOST_REQUIRE(k.w.apply(create_object{join_token_for("n2", "h")}).done);
  const member_id n2{k.w.apply(join_member{"h", named("n2", "f2")}).id.value};
  const auto key = key_of(k.i);
  const auto now = [&] { return *k.w.state.row<instance>(k.i.head.project, k.i.head.id); };
  auto other = now();
  other.name = "c2";
  const auto rename = [&] { return remake_object{key, now().head.modified, other}; };
  BOOST_TEST((k.w.apply(rename()).why.code == errc::busy));  // its files are still being made
  BOOST_REQUIRE(k.w.apply(report_instance{key, 1, instance_status::stopped, ""}).done);
  const auto s = k.snapshot("s").id;
  const auto restore = [&](const std::string& tree, const std::string& before) {
    return k.w.apply(restore_instance{key, now().generation, s, tree, before});
  };
  BOOST_TEST(restore("tree-1", "").done);
  BOOST_TEST((restore("tree-2", "").why.code == errc::changed));
  BOOST_TEST(now().tree == "tree-1");
  const auto turn = [&](member_state from, member_state to) {
    return k.w.apply(turn_member{n2, from, to}).done;
  };
  BOOST_REQUIRE(turn(member_state::created, member_state::evacuating));
  const auto carry = [&] { return k.w.apply(carry_instance{key, n2, now().head.modified}); };
  BOOST_TEST((carry().why.code == errc::unavailable));  // to a member that is being cleared
  BOOST_REQUIRE(turn(member_state::evacuating, member_state::created));
  BOOST_TEST(carry().done);
  BOOST_TEST((k.snapshot("t").why.code == errc::changed));  // its files stayed behind
  k.i.generation = 2;
  BOOST_TEST(k.snapshot("t").done);
}

BOOST_AUTO_TEST_CASE(only_what_is_lost_is_made_anew) {
  kept_world k;
  BOOST_REQUIRE(k.w.apply(raise_level{levels::third}).done);
  BOOST_REQUIRE(k.w.apply(create_object{join_token_for("n2", "h")}).done);
  const member_id n2{k.w.apply(join_member{"h", named("n2", "f2")}).id.value};
  const auto key = key_of(k.i);
  const auto heal = [&](std::uint64_t generation) {
    return k.w.apply(move_instance{key, n2, generation});
  };
  const auto want = [&](power p) { return k.w.apply(want_instance{key, p, {}}).done; };
  BOOST_REQUIRE(want(power::running));
  BOOST_TEST((heal(1).why.code == errc::changed));  // its member is there
  BOOST_REQUIRE(k.w.apply(turn_member{{1}, member_state::created, member_state::evacuated}).done);
  BOOST_TEST((heal(2).why.code == errc::changed));  // it has moved since
  BOOST_REQUIRE(want(power::stopped));
  BOOST_TEST((heal(1).why.code == errc::changed));
  BOOST_REQUIRE(want(power::running));
  BOOST_TEST(heal(1).done);
  const auto now = *k.w.state.row<instance>(k.i.head.project, k.i.head.id);
  BOOST_CHECK(now.owner == n2 && now.generation == 2 && now.status == instance_status::creating);
}

BOOST_AUTO_TEST_CASE(an_instance_becomes_another_with_all_that_is_kept_of_it) {
  kept_world k;
  BOOST_TEST(k.snapshot("s").done);
  project p;
  p.name = "p";
  const project_id there{k.w.apply(create_object{p}).id.value};
  const auto now = [&](project_id in) { return k.w.state.row<instance>(in, k.i.head.id); };
  auto next = *now(k.i.head.project);
  next.name = "c2";
  next.head.project = there;
  const auto old = key_of(next);
  const auto key = key_of(k.i);
  BOOST_TEST((k.w.apply(remake_object{key, {1}, next}).why.code == errc::changed));
  BOOST_TEST(k.w.apply(remake_object{key, next.head.modified, next}).done);
  BOOST_TEST(!now(k.i.head.project).has_value());
  BOOST_TEST(now(there)->name == "c2");
  BOOST_TEST(k.w.state.by_name<instance>(there, "c2").has_value());
  auto kept = k.w.state.all<instance_snapshot>();
  BOOST_REQUIRE(kept.size() == 1U);
  BOOST_TEST((kept[0].home == there));
  next = *now(there);
  next.tree = "tree-2";
  kept[0].head = {};
  kept[0].name = "t";
  BOOST_TEST(k.w.apply(want_instance{old, power::running, {}}).done);
  BOOST_TEST(!k.w.apply(remake_object{old, now(there)->head.modified, next, true, {kept[0]}}).done);
  BOOST_TEST(k.w.apply(want_instance{old, power::stopped, {}}).done);
  BOOST_TEST(k.w.apply(remake_object{old, now(there)->head.modified, next, true, {kept[0]}}).done);
  kept = k.w.state.all<instance_snapshot>();
  BOOST_REQUIRE(kept.size() == 1U);
  BOOST_TEST(kept[0].name == "t");
  BOOST_TEST(now(there)->tree == "tree-2");
}

BOOST_AUTO_TEST_CASE(a_volume_that_is_used_does_not_move) {
  kept_world k;
  k.add_pool();
  auto v = k.a_volume("v");
  v.head.id = k.w.apply(create_object{v}).id;
  const auto now = [&] { return *k.w.state.row<volume>(v.head.project, v.head.id); };
  const auto move = [&] {
    auto next = now();
    next.name = "w";
    next.uuid = "u-2";
    return k.w.apply(remake_object{key_of(next), now().head.modified, next}).done;
  };
  auto user = k.i;
  user.devices = {{"d", {{"type", "disk"}, {"pool", "p"}, {"source", "v"}, {"path", "/v"}}}};
  BOOST_TEST(k.w.apply(replace_object{user, {}}).done);
  BOOST_TEST(!move());
  BOOST_TEST(k.w.apply(replace_object{k.i, {}}).done);
  BOOST_TEST(move());
  BOOST_TEST(now().uuid == "u-2");
}

BOOST_AUTO_TEST_CASE(a_volume_leaves_with_all_its_snapshots_or_not_at_all) {
  kept_world k;
  k.add_pool();
  BOOST_TEST(k.w.apply(raise_level{levels::third}).done);
  storage_pool other;
  other.name = "q";
  other.driver = "dir";
  const auto to = k.w.apply(create_object{other}).id;
  auto v = k.a_volume("v");
  v.head.id = k.w.apply(create_object{v}).id;
  volume_snapshot s;
  s.head.project = {v.head.id.value};
  s.home = v.head.project;
  s.name = "s";
  const auto move = [&](std::vector<object> kept) {
    auto next = *k.w.state.row<volume>(v.head.project, v.head.id);
    next.pool = to;
    return k.w.apply(remake_object{key_of(next), next.head.modified, next, true, std::move(kept)});
  };
  s.head.id = k.w.apply(create_object{s}).id;
  BOOST_TEST((move({}).why.code == errc::changed));  // it was made meanwhile
  auto gone = s;
  gone.head.id = {999};
  BOOST_TEST((move({s, gone}).why.code == errc::changed));  // or deleted
  BOOST_TEST(move({s}).done);
  BOOST_TEST(k.w.state.all<volume_snapshot>().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_volume_rests_when_its_container_has_ended) {
  kept_world k;
  k.add_pool();
  auto v = k.a_volume("v");
  v.head.id = k.w.apply(create_object{v}).id;
  auto user = k.i;
  user.devices = {{"d", {{"type", "disk"}, {"pool", "p"}, {"source", "v"}, {"path", "/v"}}}};
  BOOST_TEST(k.w.apply(replace_object{user, {}}).done);
  BOOST_TEST(k.w.apply(raise_level{levels::third}).done);
  const auto report = [&](instance_status seen) {
    return k.w.apply(report_instance{key_of(k.i), 1, seen, ""}).done;
  };
  BOOST_TEST(report(instance_status::running));
  BOOST_TEST(k.w.apply(want_instance{key_of(k.i), power::stopped, {}}).done);
  BOOST_TEST(!state::check_at_rest(k.w.state, v).ok());
  BOOST_TEST(report(instance_status::stopped));
  BOOST_TEST(state::check_at_rest(k.w.state, v).ok());
  BOOST_TEST(!state::check_at_rest(k.w.state, v, [](object_id) { return true; }).ok());
}

BOOST_AUTO_TEST_CASE(a_volume_is_a_servers_or_an_instances) {
  kept_world k;
  k.add_pool();
  BOOST_TEST(k.w.apply(raise_level{levels::third}).done);
  auto v = k.a_volume("v");
  v.head.id = k.w.apply(create_object{v}).id;
  const auto serve = [&](const std::string& value) {
    return k.w.apply(set_config{{}, {}, {1}, {{"storage.images_volume", value}}}).done;
  };
  auto user = k.i;
  user.devices = {{"d", {{"type", "disk"}, {"pool", "p"}, {"source", "v"}, {"path", "/v"}}}};
  BOOST_TEST(k.w.apply(replace_object{user, {}}).done);
  BOOST_TEST(!serve("p/v"));
  BOOST_TEST(k.w.apply(replace_object{k.i, {}}).done);
  BOOST_TEST(serve("p/v"));
  BOOST_TEST(!k.w.apply(replace_object{user, {}}).done);
  auto all = *k.w.state.by_name<profile>(k.i.head.project, "default");
  all.devices = user.devices;
  BOOST_TEST(!k.w.apply(replace_object{all, {}}).done);
}

BOOST_AUTO_TEST_CASE(an_instance_takes_what_is_kept_of_it_along) {
  kept_world k;
  BOOST_TEST(k.snapshot("s").done);
  backup b;
  b.head.project = {k.i.head.id.value};
  b.home = k.i.head.project;
  b.name = "b";
  BOOST_TEST(k.w.apply(create_object{b}).done);
  BOOST_TEST(k.w.apply(erase_object{key_of(k.i), {}}).done);
  BOOST_TEST(k.w.state.all<instance_snapshot>().empty());
  BOOST_TEST(k.w.state.all<backup>().empty());
}

BOOST_AUTO_TEST_CASE(a_restricted_project_allows_what_it_says) {
  kept_world k;
  auto p = *k.w.state.by_name<project>({}, "default");
  p.config["restricted"] = "true";
  BOOST_TEST(k.w.apply(replace_object{p, {}}).done);
  BOOST_TEST(!k.snapshot("s").done);
  p.config["restricted.snapshots"] = "allow";
  BOOST_TEST(k.w.apply(replace_object{p, {}}).done);
  BOOST_TEST(k.snapshot("s").done);
}

BOOST_AUTO_TEST_CASE(a_volume_that_is_used_stays) {
  kept_world k;
  k.add_pool();
  auto v = k.a_volume("v");
  v.head.id = k.w.apply(create_object{v}).id;
  BOOST_TEST((k.w.apply(create_object{v}).why.code == errc::conflict));
  auto user = k.i;
  user.devices = {{"d", {{"type", "disk"}, {"pool", "p"}, {"source", "v"}, {"path", "/v"}}}};
  BOOST_TEST(k.w.apply(replace_object{user, {}}).done);
  BOOST_TEST(!k.w.apply(erase_object{key_of(v), {}}).done);
  BOOST_TEST(!k.w.apply(rename_object{key_of(v), "x"}).done);
  auto restored = v;
  restored.uuid = "u-2";
  BOOST_TEST(k.w.apply(want_instance{key_of(k.i), power::running, {}}).done);
  BOOST_TEST(!k.w.apply(replace_object{restored, {}}).done);  // under a running instance
  BOOST_TEST(k.w.apply(want_instance{key_of(k.i), power::stopped, {}}).done);
  BOOST_TEST(k.w.apply(replace_object{restored, {}}).done);
  BOOST_TEST(k.w.apply(replace_object{k.i, {}}).done);
  BOOST_TEST(k.w.apply(rename_object{key_of(v), "x"}).done);
  BOOST_TEST(k.w.apply(erase_object{key_of(v), {}}).done);
}

BOOST_AUTO_TEST_CASE(a_member_uses_volumes_that_are_there) {
  kept_world k(levels::first);
  k.add_pool();
  const auto use = [&](const std::string& value) {
    return k.w.apply(set_config{{}, {}, {1}, {{"storage.images_volume", value}}});
  };
  BOOST_TEST(use("nope/x").done);  // as older builds have kept it
  BOOST_TEST(k.w.apply(raise_level{levels::second}).done);
  BOOST_TEST(!use("p/v").done);
  auto v = k.a_volume("v");
  v.head.id = k.w.apply(create_object{v}).id;
  BOOST_TEST(use("p/v").done);
  BOOST_TEST(!k.w.apply(erase_object{key_of(v), {}}).done);
  volume_snapshot s;
  s.head.project = {v.head.id.value};
  s.home = v.head.project;
  s.name = "s";
  BOOST_TEST(!k.w.apply(create_object{s}).done);
  BOOST_TEST(use("").done);
  BOOST_TEST(k.w.apply(create_object{s}).done);
  BOOST_TEST(!use("p/v").done);  // it has a snapshot
  BOOST_TEST(k.w.apply(erase_object{key_of(v), {}}).done);
  BOOST_TEST(k.w.state.all<volume_snapshot>().empty());
}

BOOST_AUTO_TEST_SUITE_END()
