#include "schemas/attached_volumes.hpp"
#include "schemas/intent.hpp"
#include "schemas/row_scopes.hpp"
#include "schemas/vault_plan.hpp"
#include "schemas/volume_replicas.hpp"
#include "tests/unit/state_world.hpp"

using namespace muster;

namespace {

/// A cluster of three members with the pool "p".
struct data_world : world {
  project_id home;

  explicit data_world(std::uint32_t level = levels::seventh)
      : world(cluster_of_one(level)), home(a_profile(*this, "").head.project) {
    for (const char* name : {"n2", "n3"}) {
      succeed(create_object{join_token_for(name, name)});
      succeed(join_member{name, named(name, name), {}});
    }
    storage_pool pool;
    pool.name = "p";
    pool.driver = "dir";
    succeed(create_object{pool});
  }

  outcome succeed(command_body body) {
    now_ms += 1000;
    auto done = apply(std::move(body));
    BOOST_REQUIRE_MESSAGE(done.done, done.why.detail);
    return done;
  }
  row_key create(object row) {
    head_of(row).id = succeed(create_object{row}).id;
    return key_of(row);
  }
  template <class Row>
  Row get(const row_key& key) const {
    return std::get<Row>(*state.get(key));
  }

  row_key add_volume(const std::string& name, member_id on = {1}) {
    volume v;
    v.head.project = home;
    v.name = name;
    v.uuid = "uuid-" + std::to_string(index);
    v.pool = *state.find(table::storage_pool, {}, "p");
    v.owner = on;
    return create(v);
  }
  static device_map disk_of(const std::string& source) {
    return {{"d", {{"type", "disk"}, {"pool", "p"}, {"source", source}, {"path", "/d"}}}};
  }
  static device_map dependent_disk_of(const std::string& source) {
    auto devices = disk_of(source);
    devices["d"][dependent_key] = "true";
    return devices;
  }
  /// Creates an instance with a dependent disk, as a restore or an import does.
  row_key restore_with_dependent_disk(const std::string& name, const std::string& source,
                                      std::vector<std::string> new_volumes) {
    auto i = an_instance(*this, name);
    i.devices = dependent_disk_of(source);
    i.new_volumes = std::move(new_volumes);
    const row_key key{table::instance, home,
                      succeed(remake_object{{table::instance, home, {}}, {}, i, true, {}}).id};
    succeed(report_instance{key, 1, instance_status::stopped, ""});
    return key;
  }
  row_key add_instance(const std::string& name, device_map devices = {}, project_id in = {}) {
    auto i = an_instance(*this, name);
    if (in) i.head.project = in;
    i.devices = std::move(devices);
    const auto key = create(i);
    succeed(report_instance{key, 1, instance_status::stopped, ""});
    return key;
  }
  void set_devices(const row_key& of, device_map devices) {
    auto i = get<instance>(of);
    i.devices = std::move(devices);
    succeed(replace_object{i, {}});
  }
  row_key add_snapshot(const row_key& of) {
    instance_snapshot one;
    one.head.project = {of.id.value};
    one.home = of.project;
    one.name = one.uuid = "s";
    one.was = get<instance>(of);
    return create(one);
  }
  outcome restore(const row_key& of, const row_key& snapshot) {
    return apply(restore_instance{of, 1, snapshot.id, "tree-" + std::to_string(index),
                                  get<instance>(of).tree});
  }
  row_key add_vault(string_map config) {
    vault v;
    v.name = "nas";
    v.config = std::move(config);
    v.config["to"] = "/nas";
    return create(v);
  }
  std::set<std::string> saved_by(const row_key& key) const {
    std::set<std::string> all;
    const auto plan = *plan_of(get<vault>(key));
    BOOST_TEST(missing_names(state, plan).empty());
    for (const auto& one : subjects_of(state, plan)) all.insert(one.shown);
    return all;
  }
  /// Returns an instance of n1 whose replica on n2 contains the volume.
  row_key add_replicated(const row_key& data) {
    const auto db = add_instance("db", disk_of(get<volume>(data).name));
    succeed(place_replicas{db, 1, {{2}}});
    succeed(seed_replica{db, 1, "", {2}, {data.id.value}});
    return db;
  }
};

using name_set = std::set<std::string>;

}  // namespace

BOOST_AUTO_TEST_SUITE(data_identity)

BOOST_AUTO_TEST_CASE(snapshot_follows_the_rename_of_a_volume_that_is_no_longer_attached) {
  data_world w;
  const auto data = w.add_volume("data");
  const auto db = w.add_instance("db", w.disk_of("data/sub"));
  const auto snapshot = w.add_snapshot(db);
  w.set_devices(db, {});
  w.succeed(rename_object{data, "old"});
  w.add_volume("data");
  BOOST_TEST(w.restore(db, snapshot).done);
  BOOST_TEST(w.get<instance>(db).devices.at("d").at("source") == "old/sub");
}

BOOST_AUTO_TEST_CASE(restore_does_not_attach_another_volume_that_has_taken_the_name) {
  for (const bool is_from_level_11 : {false, true}) {
    data_world w(is_from_level_11 ? levels::sixth : levels::seventh);
    const auto older = w.add_volume("older");
    const auto data = w.add_volume("data");
    const auto db = w.add_instance("db", w.disk_of("data"));
    const auto snapshot = w.add_snapshot(db);
    BOOST_TEST(w.get<instance_snapshot>(snapshot).volumes.size() == (is_from_level_11 ? 0U : 1U));
    w.set_devices(db, {});
    w.succeed(erase_object{data, {}});
    if (is_from_level_11) {
      w.succeed(raise_level{levels::seventh});
      w.add_volume("data");
    } else {
      w.succeed(rename_object{older, "data"});
    }
    BOOST_TEST(w.restore(db, snapshot).why.detail.find("another storage volume") !=
               std::string::npos);
    w.set_devices(db, w.disk_of("data"));
    BOOST_TEST(w.restore(db, snapshot).done);
  }
}

BOOST_AUTO_TEST_CASE(instance_leaves_its_volume_for_a_namesake_only_below_level_12) {
  for (const auto level : {levels::sixth, levels::seventh}) {
    data_world w(level);
    for (const member_id on : {member_id{1}, member_id{2}}) w.add_volume("data", on);
    const auto db = w.add_instance("db", w.disk_of("data"));
    BOOST_TEST(w.apply(carry_instance{db, {2}, w.get<instance>(db).head.modified}).done ==
               (level == levels::sixth));
    const auto web = w.add_instance("web", w.disk_of("data"));
    BOOST_TEST(w.apply(move_instance{web, {2}}).done == (level == levels::sixth));
  }
}

BOOST_AUTO_TEST_CASE(vault_keeps_exactly_its_instances_through_renames_and_moves) {
  data_world w;
  project other;
  other.name = "other";
  const auto other_key = w.create(other);
  const auto web = w.add_instance("web");
  w.add_instance("www", {}, {other_key.id.value});
  const auto nas = w.add_vault({{"instances", "web"}});
  w.succeed(rename_object{web, "site"});
  BOOST_TEST(w.get<vault>(nas).config.at("instances") == "site");
  w.succeed(rename_object{web, "www"});
  BOOST_CHECK(w.saved_by(nas) == name_set{"default/www"});
  auto moved = w.get<instance>(web);
  moved.head.project = {other_key.id.value};
  moved.name = "shop";
  w.succeed(remake_object{web, moved.head.modified, moved});
  BOOST_CHECK(w.saved_by(nas) == name_set{"other/shop"});
}

BOOST_AUTO_TEST_CASE(vault_follows_the_rename_of_a_profile_and_of_a_project) {
  data_world w;
  const auto role = w.create(a_profile(w, "role"));
  auto web = an_instance(w, "web");
  web.profiles = {"role"};
  w.create(web);
  project empty;
  empty.name = "empty";
  const auto empty_key = w.create(empty);
  const auto nas = w.add_vault({{"profiles", "role"}, {"projects", "default,empty"}});
  w.succeed(rename_object{role, "server"});
  w.succeed(rename_object{empty_key, "spare"});
  BOOST_CHECK(w.saved_by(nas) == name_set{"default/web"});
  BOOST_TEST(w.get<vault>(nas).config.at("projects") == "default,spare");
}

BOOST_AUTO_TEST_CASE(renames_in_a_restricted_project_change_no_vault_that_omits_the_project) {
  for (const char* projects : {"default", ""}) {
    data_world w;
    project tenant;
    tenant.name = "tenant";
    tenant.config = {{"restricted", "true"}, {"features.profiles", "true"}};
    const project_id in{w.create(tenant).id.value};
    w.create(a_profile(w, "backup"));
    auto namesake = a_profile(w, "backup");
    namesake.head.project = in;
    const auto nas =
        w.add_vault({{"profiles", "backup"}, {"instances", "db"}, {"projects", projects}});
    const auto before = w.get<vault>(nas).config;
    w.succeed(rename_object{w.create(namesake), "other"});
    w.succeed(rename_object{w.add_instance("db", {}, in), "other"});
    BOOST_CHECK(w.get<vault>(nas).config == before);
  }
}

BOOST_AUTO_TEST_CASE(volume_from_another_cluster_with_the_same_id_is_not_the_restored_volume) {
  volume lost;
  lost.head.id = {7};
  lost.head.created_ms = 1000;
  auto foreign = lost;
  foreign.head.created_ms = 2000;
  volume restored;
  restored.config[restored_from_key] = volume_origin(foreign);
  BOOST_TEST(!is_restored_from(restored, lost.head.id, volume_origin(lost)));
  BOOST_TEST(is_restored_from(restored, foreign.head.id, volume_origin(foreign)));
}

BOOST_AUTO_TEST_CASE(only_the_promotion_with_the_last_claim_commits) {
  data_world w;
  const auto data = w.add_volume("data");
  const auto db = w.add_replicated(data);
  w.succeed(
      want_instance{db, power::running, "", power::stopped, {{promotion_claim_key, "second"}}});
  w.succeed(turn_member{{1}, member_state::created, member_state::evacuated});
  heal_instance promotion{db, {2}, 1, 0, {{w.get<volume>(data).uuid, "promoted"}}};
  promotion.claim = "first";
  BOOST_TEST(!w.apply(promotion).done);
  promotion.claim = "second";
  BOOST_TEST(w.apply(promotion).done);
  BOOST_TEST(!w.get<instance>(db).config.contains(promotion_claim_key));
  BOOST_TEST(replicas_of(w.state, w.get<volume>(data)).empty());
}

BOOST_AUTO_TEST_CASE(recovered_record_replaces_the_kept_record_in_one_entry_or_not_at_all) {
  data_world w;
  const auto db = w.add_replicated(w.add_volume("data"));
  auto recovered = w.get<instance>(db);
  w.succeed(remove_member{{1}, true});
  const auto kept = w.get<instance>(db);
  recovered.owner = {3};
  remake_object command{{table::instance, w.home, {}}, kept.head.modified, recovered, true, {}, db};
  BOOST_TEST(!w.apply(command).done);  // n3 lacks the volume
  BOOST_CHECK(w.get<instance>(db) == kept);
  std::get<instance>(command.value).devices.clear();
  BOOST_TEST(w.succeed(command).id.value == db.id.value);
  BOOST_CHECK(w.get<instance>(db).holders == kept.holders);
  BOOST_TEST(awaits_promotion(w.state, w.state.all<volume>().at(0)));
}

BOOST_AUTO_TEST_CASE(replica_of_a_volume_is_forgotten_only_after_a_newer_sync_or_on_request) {
  data_world w;
  const auto data = w.add_volume("data");
  const auto members = [&] {
    std::set<std::uint64_t> all;
    for (const auto& r : w.state.all<volume_replica>()) all.insert(r.on().value);
    return all;
  };
  w.succeed(erase_object{w.add_replicated(data), {}});
  w.succeed(note_volume_replica{data.id, {2}, 5000});
  const auto next = w.add_instance("next", w.disk_of("data"));
  w.succeed(place_replicas{next, 1, {{3}}});
  BOOST_CHECK(members() == std::set<std::uint64_t>{2});
  w.succeed(seed_replica{next, 1, "", {3}, {data.id.value}});
  BOOST_CHECK(members() == std::set<std::uint64_t>{3});
  w.succeed(place_replicas{next, 1, {}});
  BOOST_TEST(members().empty());
}

BOOST_AUTO_TEST_CASE(request_makes_a_volume_dependent_and_an_old_configuration_does_not) {
  data_world w;
  const auto data = w.add_volume("data");
  const auto db = w.add_instance("db", w.dependent_disk_of("data"));
  BOOST_TEST(w.get<volume>(data).depends_on.value == db.id.value);
  const auto snapshot = w.add_snapshot(db);
  const auto dependent = w.get<instance>(db);
  w.set_devices(db, w.disk_of("data"));
  BOOST_TEST(!w.get<volume>(data).depends_on);

  BOOST_REQUIRE(w.restore(db, snapshot).done);
  BOOST_CHECK(w.get<instance>(db).devices == w.disk_of("data"));
  w.succeed(remake_object{db, w.get<instance>(db).head.modified, dependent});
  BOOST_CHECK(w.get<instance>(db).devices == w.disk_of("data"));
  w.succeed(erase_object{db, {}});
  BOOST_CHECK(w.state.get(data));
}

BOOST_AUTO_TEST_CASE(restored_instance_owns_only_the_volumes_that_were_created_for_it) {
  data_world w;
  const auto survivor = w.add_volume("survivor");
  const auto created = w.add_volume("created");
  const auto first = w.restore_with_dependent_disk("first", "survivor", {});
  const auto second =
      w.restore_with_dependent_disk("second", "created", {w.get<volume>(created).uuid});
  BOOST_CHECK(w.get<instance>(first).devices == w.disk_of("survivor"));
  BOOST_TEST(w.get<instance>(second).new_volumes.empty());
  for (const auto& key : {first, second}) w.succeed(erase_object{key, {}});
  BOOST_CHECK(w.state.get(survivor) && !w.state.get(created));
}

BOOST_AUTO_TEST_CASE(no_command_on_a_volume_changes_its_owner) {
  data_world w;
  const auto data = w.add_volume("data");
  const auto independent = w.get<volume>(data);
  const auto db = w.add_instance("db", w.dependent_disk_of("data"));
  w.succeed(replace_object{independent, {}});
  auto copy = w.get<volume>(data);
  BOOST_TEST(copy.depends_on.value == db.id.value);
  copy.name = copy.uuid = "copy";
  BOOST_TEST(!w.get<volume>(w.create(copy)).depends_on);
}

BOOST_AUTO_TEST_CASE(owners_are_recorded_when_the_level_rises) {
  data_world w(levels::sixth);
  const auto data = w.add_volume("data");
  const auto plain = w.add_volume("plain");
  const auto db = w.add_instance("db", w.dependent_disk_of("data"));
  w.add_instance("web", w.disk_of("plain"));
  BOOST_TEST(!w.get<volume>(data).depends_on);
  w.succeed(raise_level{levels::seventh});
  BOOST_TEST(!w.get<volume>(plain).depends_on);
  w.succeed(erase_object{db, {}});
  BOOST_CHECK(!w.state.get(data));
}

BOOST_AUTO_TEST_SUITE_END()
