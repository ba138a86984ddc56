#include "schemas/replica_policy.hpp"
#include "tests/unit/state_world.hpp"

using namespace muster;

namespace {

using ids = std::vector<member_id>;

/// A cluster of three members. The first member owns an instance that is supposed to be running.
struct replicated_world : world {
  row_key key;

  replicated_world() : world(cluster_of_one(levels::fourth)) {
    for (const char* name : {"n2", "n3"}) {
      BOOST_REQUIRE(apply(create_object{join_token_for(name, name)}).done);
      BOOST_REQUIRE(apply(join_member{name, named(name, name), {}}).done);
    }
    auto i = an_instance(*this, "c1");
    i.holders = {{7}};  // as in a copied instance; creation must clear the replica members
    const auto made = apply(create_object{i});
    BOOST_REQUIRE(made.done);
    key = {table::instance, i.head.project, made.id};
    BOOST_REQUIRE(apply(want_instance{key, power::running, ""}).done);
    BOOST_TEST(row().holders.empty());
  }
  [[nodiscard]] instance row() const { return *state.row<instance>(key.project, key.id); }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(replica_records)

BOOST_AUTO_TEST_CASE(member_cannot_store_a_replica_of_its_own_instance_and_the_first_sync_is_recorded_once) {
  replicated_world w;
  BOOST_TEST(!w.apply(place_replicas{w.key, 1, {{1}}}).done);
  BOOST_TEST(!w.apply(place_replicas{w.key, 1, {{9}}}).done);
  BOOST_TEST(!w.apply(place_replicas{w.key, 2, {{2}}}).done);
  BOOST_TEST(w.apply(place_replicas{w.key, 1, {{2}, {3}}}).done);
  // A replica is refused if it is of another root directory ("tree-9") than the instance has.
  BOOST_TEST(!w.apply(seed_replica{w.key, 1, "tree-9", {2}}).done);
  for (int n = 0; n < 2; ++n) BOOST_TEST(w.apply(seed_replica{w.key, 1, "", {2}}).done);
  BOOST_CHECK(w.row().seeded == (ids{{2}}));
  BOOST_TEST(w.apply(place_replicas{w.key, 1, {{3}}}).done);
  BOOST_TEST(w.row().seeded.empty());
  BOOST_TEST(!w.apply(seed_replica{w.key, 1, "", {2}}).done);
}

BOOST_AUTO_TEST_CASE(lost_instance_fails_over_to_the_member_with_its_replica) {
  replicated_world w;
  BOOST_REQUIRE(w.apply(place_replicas{w.key, 1, {{2}}}).done);
  BOOST_REQUIRE(w.apply(seed_replica{w.key, 1, "", {2}}).done);
  BOOST_TEST(!w.apply(heal_instance{w.key, {2}, 1, 1500}).done);  // the owner is in service
  BOOST_REQUIRE(w.apply(turn_member{{1}, member_state::created, member_state::evacuated}).done);
  BOOST_TEST(!w.apply(heal_instance{w.key, {3}, 1, 1500}).done);
  BOOST_TEST(!w.apply(heal_instance{w.key, {2}, 9, 1500}).done);
  BOOST_REQUIRE(w.apply(heal_instance{w.key, {2}, 1, 1500}).done);
  BOOST_REQUIRE(w.events.size() == 1U);
  BOOST_TEST(w.events[0].action == "instance-migrated");
  BOOST_TEST(value_in(w.events[0].context, "lost_seconds") == "2");
  BOOST_TEST(value_in(w.events[0].context, "from") == "n1");
  const auto now = w.row();
  BOOST_CHECK(now.owner == member_id{2});
  BOOST_TEST(now.generation == 2U);
  BOOST_TEST(now.carried == 1U);
  BOOST_CHECK(now.holders == (ids{{1}}));
  BOOST_TEST(now.seeded.empty());
  BOOST_CHECK(now.lost == std::vector<std::uint64_t>{1});
  BOOST_TEST(!w.apply(heal_instance{w.key, {2}, 1, 1500}).done);
}

BOOST_AUTO_TEST_CASE(instance_fails_over_with_all_its_volumes_or_not_at_all) {
  replicated_world w;
  const auto home = w.key.project;
  storage_pool fast;
  fast.name = "fast";
  fast.driver = "btrfs";
  const auto pool = w.apply(create_object{fast}).id;
  const auto add = [&](const char* name, const char* uuid, member_id owner) {
    volume v;
    v.head.project = home;
    v.name = name;
    v.uuid = uuid;
    v.pool = pool;
    v.owner = owner;
    const auto made = w.apply(create_object{v});
    BOOST_REQUIRE(made.done);
    return row_key{table::volume, home, made.id};
  };
  const auto data = add("data", "u-1", {1});
  volume_snapshot before;
  before.head.project = {data.id.value};
  before.home = home;
  before.name = "before";
  before.uuid = "u-2";
  BOOST_REQUIRE(w.apply(create_object{before}).done);
  auto i = w.row();
  i.devices["v"] = {{"type", "disk"}, {"path", "/v"}, {"pool", "fast"}, {"source", "data"}};
  BOOST_REQUIRE(w.apply(replace_object{i, {}}).done);
  BOOST_REQUIRE(w.apply(place_replicas{w.key, 1, {{2}}}).done);
  BOOST_REQUIRE(w.apply(turn_member{{1}, member_state::created, member_state::evacuated}).done);
  const auto heal = [&](string_map volumes) {
    return w.apply(heal_instance{w.key, {2}, 1, 0, std::move(volumes)}).done;
  };
  const string_map all{{"u-1", "n-1"}, {"u-2", "n-2"}};
  BOOST_TEST(!heal({}));                // a volume was attached after the sync
  BOOST_TEST(!heal({{"u-1", "n-1"}}));  // a volume snapshot was taken after the sync
  const auto other = add("data", "u-9", {2});
  BOOST_TEST(!heal(all));  // the target has another volume of that name
  BOOST_REQUIRE(w.apply(erase_object{other, {}}).done);
  auto second = an_instance(w, "c2");
  second.uuid = "second";
  second.devices = i.devices;
  BOOST_REQUIRE(w.apply(turn_member{{1}, member_state::evacuated, member_state::created}).done);
  const auto sharing = w.apply(create_object{second});
  BOOST_REQUIRE_MESSAGE(sharing.done, sharing.why.detail);
  BOOST_REQUIRE(w.apply(turn_member{{1}, member_state::created, member_state::evacuated}).done);
  BOOST_TEST(!heal(all));
  BOOST_CHECK(w.state.row<volume>(home, data.id)->owner == member_id{1});
  BOOST_REQUIRE(w.apply(erase_object{{table::instance, home, sharing.id}, {}}).done);
  BOOST_TEST(heal(all));
  const auto now = *w.state.row<volume>(home, data.id);
  BOOST_CHECK(now.owner == member_id{2});
  BOOST_TEST(now.uuid == "n-1");
  BOOST_TEST(w.state.all<volume_snapshot>(project_id{data.id.value})[0].uuid == "n-2");
}

BOOST_AUTO_TEST_CASE(replica_keys_of_an_instance_override_those_of_its_project) {
  replicated_world w;
  storage_pool fast;
  fast.name = "fast";
  fast.driver = "btrfs";
  BOOST_REQUIRE(w.apply(create_object{fast}).done);
  auto in = *w.state.by_name<project>({}, "default");
  in.config["cluster.replicas"] = "2";
  in.config["cluster.healing"] = "replica";
  BOOST_REQUIRE(w.apply(replace_object{in, {}}).done);
  auto i = w.row();
  i.devices["root"] = {{"type", "disk"}, {"path", "/"}, {"pool", "fast"}};
  auto policy = replica_policy_of(w.state, i);
  BOOST_TEST(policy.count == 2U);
  BOOST_TEST(policy.healing == "replica");
  BOOST_TEST(policy.interval_ms == 10'000U);
  BOOST_TEST(policy.obstacle == "");
  i.config = {{"cluster.replicas", "1"}, {"cluster.replicas.interval", "5s"}};
  i.devices["logs"] = {{"type", "disk"}, {"path", "/l"}, {"source", "/var/log"}};
  policy = replica_policy_of(w.state, i);
  BOOST_TEST(policy.count == 1U);
  BOOST_TEST(policy.interval_ms == 5000U);
  BOOST_TEST(policy.obstacle == "its device \"logs\" uses a host path");
  BOOST_TEST(replica_interval_ms("1s").value_or(0) == 1000U);
  for (const char* wrong : {"0s", "0", "0.5s", "2d", "x", "", "-5"})
    BOOST_TEST(!replica_interval_ms(wrong));
}

BOOST_AUTO_TEST_SUITE_END()
