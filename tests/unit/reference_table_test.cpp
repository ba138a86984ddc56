#include "actors/state/references/reference_table.hpp"

#include "schemas/intent.hpp"
#include "tests/unit/state_world.hpp"

using namespace muster;
using state::reaction;

namespace {

record_head head_in(project_id in, object_id id = {}) { return {id, in, {}, {}}; }

/// A cluster of three members with one object of each kind that records can refer to. `refer` adds
/// a record that holds the named reference.
struct referring_world : world {
  project_id home;
  std::map<table, row_key> targets;
  object_id next_id{500};

  explicit referring_world(std::uint32_t level = levels::sixth)
      : world(cluster_of_one(level)), home(a_profile(*this, "").head.project) {
    for (const char* name : {"n2", "n3"}) join(name, name, {});
    targets[table::member] = {table::member, {}, {2}};
    image base;
    base.head.project = home;
    base.fingerprint = "base";
    base.locations = {{1}};
    targets[table::image] = put(base);
    targets[table::profile] = put(a_profile(*this, "web"));
    targets[table::cluster_group] = put(cluster_group{{}, "gpu", "", {}});
    storage_pool pool;
    pool.name = "fast";
    pool.driver = "dir";
    targets[table::storage_pool] = put(pool);
  }

  void join(const std::string& name, const std::string& print, member_id replaces) {
    auto ticket = join_token_for(name, print);
    ticket.replaces = replaces;
    BOOST_REQUIRE(apply(create_object{ticket}).done);
    BOOST_REQUIRE(apply(join_member{print, named(name, print), {}}).done);
  }

  row_key put(object row) {
    if (!head_of(row).id) head_of(row).id = {++next_id.value};
    state::transaction tx(state);
    tx.begin({++index}, now_ms);
    tx.put(row);
    state.write(tx.changes(), {index});
    return key_of(row);
  }

  row_key put_instance(const std::function<void(instance&)>& change) {
    auto i = an_instance(*this, "c1");
    change(i);
    return targets[table::instance] = put(i);
  }
  row_key put_volume(member_id owner) {
    return targets[table::volume] =
               put(volume{head_in(home), "v", "u", targets[table::storage_pool].id, owner, "", {}});
  }
  row_key put_revision() {
    auto application = std::get<profile>(*state.get(targets[table::profile]));
    application.config["application.replicas"] = "1";
    put(application);
    application_revision revision;
    revision.head = head_in({application.head.id.value}, {1});
    revision.home = home;
    revision.image = "base";
    return put(revision);
  }
  record_head child_head() {
    return head_in({put_instance([](instance&) {}).id.value});
  }

  row_key refer(std::string_view name) {
    static constexpr member_id n2{2};
    if (name == "instance.owner") return put_instance([](instance& i) { i.owner = n2; });
    if (name == "instance.holders") return put_instance([](instance& i) { i.holders = {n2}; });
    if (name == "instance.seeded")
      return put_instance([](instance& i) { i.holders = i.seeded = {n2}; });
    if (name == "instance.origin")
      return put_instance([](instance& i) { i.config[origin_key] = "n2"; });
    if (name == "instance.image")
      return put_instance([](instance& i) { i.image_fingerprint = "base"; });
    if (name == "instance.profiles") return put_instance([](instance& i) { i.profiles = {"web"}; });
    if (name == "instance.group")
      return put_instance([](instance& i) { i.config["volatile.cluster.group"] = "gpu"; });
    if (name == "volume.owner" || name == "volume.pool") return put_volume(n2);
    if (name == "volume.depends_on") {
      auto v = std::get<volume>(*state.get(put_volume({1})));
      v.depends_on = put_instance([](instance& i) {
                       i.status = instance_status::stopped;
                       i.devices["d"] = {{"type", "disk"},
                                         {"pool", "fast"},
                                         {"source", "v"},
                                         {"path", "/d"},
                                         {"dependent", "true"}};
                     }).id;
      return put(v);
    }
    if (name == "volume_replica.member")
      return put(volume_replica{head_in({put_volume({1}).id.value}, {n2.value})});
    if (name == "position.newer_replicas")
      return put(file_position{.head = head_in({}, {77}), .newer_replicas = {n2}});
    if (name == "backup.stored_on" || name == "backup.instance")
      return put(backup{child_head(), home, "b", "u", 0, false, n2});
    if (name == "snapshot.volume")
      return put(volume_snapshot{head_in({put_volume({1}).id.value}), home, "s", "u", 0, "", {}});
    if (name == "snapshot.image" || name == "snapshot.instance") {
      instance_snapshot one{child_head(), home, "s", "u", 0, {}};
      one.was.image_fingerprint = "base";
      return put(one);
    }
    if (name == "alias.target")
      return put(image_alias{head_in(home), "a", "", targets[table::image].id});
    if (name == "evacuation_plan.member")
      return put(evacuation_plan{head_in({}, {2}), "", true, {}});
    if (name == "evacuation_plan.target")
      return put(evacuation_plan{head_in({}, {1}), "", true, {{{}, n2, false, false, false, ""}}});
    if (name.starts_with("revision.")) return put_revision();
    if (name == "backend.profile") {
      load_balancer balancer;
      balancer.head = head_in({77});
      balancer.name = "192.0.2.1";
      balancer.backends = {{"web", "", "@web", "80"}};
      return put(balancer);
    }
    if (name == "network.gateway") {
      network uplink;
      uplink.name = "uplink";
      uplink.gateway = n2;
      return put(uplink);
    }
    if (name == "warning.location") {
      warning w;
      w.uuid = "w";
      w.location = n2;
      return put(w);
    }
    if (name == "image.locations") {
      auto base = std::get<image>(*state.get(targets[table::image]));
      base.locations = {{1}, n2};
      return put(base);
    }
    BOOST_REQUIRE_MESSAGE(name == "member.groups", "no example of the reference " << name);
    auto m = *state.row<member>({}, {3});
    m.groups.emplace_back("gpu");
    return put(m);
  }
};

/// Checks that the referring record `from` has reacted to a change of its target as expected.
/// @param successor the renamed or replacing target, or null if the target was removed
void check_reaction(const referring_world& w, const state::declared_reference& reference,
                    reaction expected, const row_key& from, const object& before,
                    const row_ptr& successor, bool is_done) {
  const auto row = w.state.get(from);
  BOOST_TEST(is_done == (expected != reaction::refuse));
  BOOST_REQUIRE((row == nullptr) == (expected == reaction::erase));
  if (expected == reaction::follow || expected == reaction::none)
    BOOST_TEST(reference.refers(*row, *successor));
  if (expected == reaction::refuse || expected == reaction::warn)
    BOOST_TEST(reference.refers(*row, before));
  if (expected == reaction::clear) BOOST_TEST(!reference.refers(*row, before));
  if (expected == reaction::clear && successor) BOOST_TEST(!reference.refers(*row, *successor));
  if (expected == reaction::pin) BOOST_TEST(state::is_image_pinned(w.state, "base"));
}

}  // namespace

BOOST_AUTO_TEST_SUITE(reference_table)

BOOST_AUTO_TEST_CASE(
    renaming_an_object_updates_or_keeps_each_reference_to_it_as_the_reference_table_specifies) {
  for (const auto& reference : state::declared_references()) BOOST_TEST_CONTEXT(reference.name) {
      if (reference.to == table::image || reference.to == table::storage_pool)
        continue;  // these objects cannot be renamed
      referring_world w;
      const auto from = w.refer(reference.name);
      const auto to = w.targets.at(reference.to);
      const auto before = *w.state.get(to);
      BOOST_REQUIRE(reference.refers(*w.state.get(from), before));
      const bool is_done = w.apply(rename_object{to, "renamed"}).done;
      check_reaction(w, reference, reference.on_rename, from, before, w.state.get(to), is_done);
    }
}

BOOST_AUTO_TEST_CASE(deletion_of_a_referenced_object_follows_the_rule_in_the_reference_table) {
  for (const auto& reference : state::declared_references()) BOOST_TEST_CONTEXT(reference.name) {
      referring_world w;
      BOOST_TEST(!state::is_image_pinned(w.state, "base"));
      const auto from = w.refer(reference.name);
      const auto to = w.targets.at(reference.to);
      const auto before = *w.state.get(to);
      const auto removed = to.where == table::member ? w.apply(remove_member{{2}, false})
                                                     : w.apply(erase_object{to, {}});
      check_reaction(w, reference, reference.on_removal, from, before, nullptr, removed.done);
    }
}

BOOST_AUTO_TEST_CASE(no_reference_to_a_member_survives_its_replacement_or_forced_removal) {
  for (const auto& reference : state::declared_references()) BOOST_TEST_CONTEXT(reference.name) {
      if (reference.to != table::member) continue;
      referring_world replaced(levels::seventh);
      const auto from = replaced.refer(reference.name);
      const auto before = *replaced.state.get(replaced.targets.at(table::member));
      auto removed = replaced;
      replaced.join("n2", "new", {2});
      auto now = from;
      if (reference.from == table::volume_replica) now.id = {4};  // the member is part of the key
      check_reaction(replaced, reference, reference.on_replacement, now, before,
                     replaced.state.get({table::member, {}, {4}}), true);
      const auto forced =
          reference.on_removal == reaction::refuse ? reaction::erase : reference.on_removal;
      check_reaction(removed, reference, forced, from, before, nullptr,
                     removed.apply(remove_member{{2}, true}).done);
    }
}

BOOST_AUTO_TEST_CASE(
    instance_of_a_replaced_member_is_kept_until_its_last_replica_member_is_removed) {
  referring_world w;
  const auto key = w.put_instance([](instance& i) {
    i.owner = {2};
    i.holders = i.seeded = {{3}};
    i.wanted = power::running;
  });
  w.join("n2", "new", {2});
  const auto kept = std::get<instance>(*w.state.get(key));
  BOOST_CHECK(awaits_promotion(kept) && kept.owner == member_id{3} &&
              intent_of(kept) == power::stopped);
  BOOST_TEST(!w.apply(remove_member{{3}, false}).done);
  BOOST_REQUIRE(w.apply(remove_member{{3}, true}).done);
  BOOST_TEST(!w.state.get(key));
}

BOOST_AUTO_TEST_CASE(volume_cannot_be_attached_to_an_instance_that_awaits_a_promotion) {
  referring_world w;
  const auto key = w.put_instance([](instance& i) {
    i.owner = {2};
    i.holders = {{3}};
    i.profiles = {"web"};
  });
  w.put_volume({3});
  w.join("n2", "new", {2});
  const string_map disk{{"type", "disk"}, {"pool", "fast"}, {"source", "v"}, {"path", "/v"}};
  auto kept = std::get<instance>(*w.state.get(key));
  auto web = std::get<profile>(*w.state.get(w.targets.at(table::profile)));
  kept.devices["data"] = web.devices["data"] = disk;
  const auto expected = "Cannot attach storage volume \"v\": " + needs_promotion(kept).detail;
  BOOST_TEST(w.apply(replace_object{kept, kept.head.modified}).why.detail == expected);
  BOOST_TEST(w.apply(replace_object{web, web.head.modified}).why.detail == expected);
}

BOOST_AUTO_TEST_CASE(volume_that_exists_only_in_replicas_stays_with_its_instance) {
  referring_world w;
  const string_map disk{{"type", "disk"}, {"pool", "fast"}, {"source", "v"}, {"path", "/v"}};
  auto web = std::get<profile>(*w.state.get(w.targets.at(table::profile)));
  web.devices["data"] = disk;
  w.put(web);
  const auto key = w.put_instance([](instance& i) {
    i.owner = {2};
    i.holders = {{3}};
    i.profiles = {"web"};
  });
  const auto kept_volume = w.put_volume({2});
  w.join("n2", "new", {2});
  web = std::get<profile>(*w.state.get(key_of(web)));
  web.devices.clear();
  BOOST_TEST(
      w.apply(replace_object{web, web.head.modified}).why.detail.starts_with("Cannot detach"));
  auto other = an_instance(w, "c2");
  other.owner = {3};
  other.devices["data"] = disk;
  BOOST_TEST(w.apply(create_object{other}).why.detail.starts_with("Cannot attach"));
  BOOST_REQUIRE(w.apply(erase_object{key, {}}).done);
  BOOST_TEST(!w.state.get(kept_volume));
}

BOOST_AUTO_TEST_CASE(volume_of_the_replica_member_survives_an_instance_that_awaits_a_promotion) {
  referring_world w;
  const auto key = w.put_instance([](instance& i) {
    i.owner = {2};
    i.holders = {{3}};
    i.devices["data"] = {
        {"type", "disk"}, {"pool", "fast"}, {"source", "v"}, {"path", "/v"}, {"required", "false"}};
  });
  const auto real = w.put_volume({3});
  w.join("n2", "new", {2});
  BOOST_REQUIRE(w.apply(erase_object{key, {}}).done);
  BOOST_TEST(!!w.state.get(real));
}

BOOST_AUTO_TEST_SUITE_END()
