#include "actors/workflows/failover/verdict.hpp"

#include "actors/scheduler/wishes.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/state/planned_stops.hpp"
#include "actors/state/spreads/pool_health.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/replica_damage.hpp"
#include "tests/unit/state_world.hpp"

using namespace muster;

namespace {

constexpr member_id second_member{2};
constexpr member_id third_member{3};

/// A cluster of three voters. An instance with failover protection runs on n1, and its replica on
/// n2 is newer than its replica on n3.
struct protected_world : world {
  instance row;
  failover::facts known{{{1}, {2}, {3}}, {{1}, {2}, {3}}};

  protected_world() : world(cluster_of_one(levels::sixth)) {
    for (const char* name : {"n2", "n3"}) {
      BOOST_REQUIRE(apply(create_object{join_token_for(name, name)}).done);
      BOOST_REQUIRE(apply(join_member{name, named(name, name), {}}).done);
    }
    storage_pool pool;
    pool.name = "default";
    pool.driver = "dir";
    put(pool, {900});
    set({{"cluster.healing_threshold", "10"}}, {{fence::lease_key, "5000"}});
    for (auto m : state.all<member>()) {
      m.architecture = "x86_64";
      put(m, m.head.id);
    }
    row = an_instance(*this, "db");
    row.architecture = "x86_64";
    row.head.id = {901};
    row.wanted = power::running;
    row.holders = {second_member, third_member};
    row.config = {
        {"cluster.replicas", "2"}, {"cluster.healing", "replica"}, {fence::guarded_key, "1"}};
    replica(second_member) = {1, "", 20, 1500};
    replica(third_member) = {1, "", 10, 6500};
  }
  void put(object value, object_id id) {
    head_of(value).id = id;
    state::transaction tx(state);
    tx.begin({++index}, now_ms);
    tx.put(std::move(value));
    state.write(tx.changes(), {index});
  }
  void set(string_map config, string_map own = {}) {
    const auto applied = apply(set_config{std::move(config), {}, {1}, std::move(own)});
    BOOST_REQUIRE(applied.done);
  }
  failover::replica_contents& replica(member_id on) {
    return known.members[on].replicas[row.head.id];
  }
  [[nodiscard]] failover::verdict judged(const failover::outage& assumed = {}) const {
    return failover::judge(state, row, known, assumed);
  }
};

/// The instance has no failover keys, and is in a ceph pool with its volume.
struct shared_world : protected_world {
  storage_pool pool = state.row<storage_pool>({}, {900}).value();

  shared_world() {
    pool.driver = "ceph";
    for (const auto id : known.online)
      pool.across.parts[id] = {{{"source", "disks"}}, part_state::created, {}, 1};
    put(pool, {900});
    volume data;
    data.head.project = row.head.project;
    data.name = data.uuid = "data";
    data.pool = {900};
    data.owner = row.owner;
    put(data, {902});
    row.config = {{fence::guarded_key, "1"}};
    row.devices = {
        {"root", {{"type", "disk"}, {"path", "/"}, {"pool", "default"}}},
        {"data", {{"type", "disk"}, {"path", "/mnt"}, {"pool", "default"}, {"source", "data"}}}};
    row.holders.clear();
    row.status = instance_status::running;
    put(row, row.head.id);
    known.fleet.set_hosts(scheduler::hosts_of(state, known.online, {}));
  }
  void check_owner(member_id owner, power wanted) const {
    const auto now = state.row<instance>(row.head.project, row.head.id).value();
    const auto data = state.row<volume>(row.head.project, {902}).value();
    BOOST_CHECK(now.owner == owner && now.generation == 2 && now.carried == 1 &&
                now.wanted == wanted && now.holders.empty());
    BOOST_CHECK(data.owner == owner && data.uuid == "data");
  }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(verdict, protected_world)

BOOST_AUTO_TEST_CASE(
    newest_replica_is_chosen_and_the_estimated_data_loss_excludes_the_time_since_the_outage) {
  BOOST_CHECK(judged().is_protected && judged().target == second_member);
  BOOST_TEST(failover::loss_seconds(judged().loss_ms) == 2U);
  BOOST_TEST(judged({.silent_ms = 1000}).loss_ms == 500U);
}

BOOST_AUTO_TEST_CASE(
    replica_of_outdated_instance_files_is_not_preferred_even_if_it_was_synced_later) {
  row.generation = 3;
  row.carried = 2;
  row.config[fence::guarded_key] = "3";
  replica(third_member) = {3, "", 12};
  for (const auto& other : {failover::replica_contents{2, "", 99}, {3, "restored", 50}}) {
    replica(second_member) = other;
    BOOST_CHECK(judged().target == third_member);
  }
}

BOOST_AUTO_TEST_CASE(failover_is_not_planned_on_a_surplus_replica_while_the_owner_is_online) {
  row.config["cluster.replicas"] = "1";
  row.holders = {third_member, second_member};
  BOOST_CHECK(judged().target == third_member && judged().loss_ms == 6500);
  known.voters.insert(known.voters.end(), {{4}, {5}});
  known.online.insert({{4}, {5}});
  BOOST_TEST(judged({.lost = {third_member}}).reason ==
             "n2: the replica exceeds cluster.replicas, and is being removed; n3: it is lost, too");
  BOOST_CHECK(judged({.has_quorum = true}).target == second_member);
  known.silent.insert(third_member);
  BOOST_CHECK(judged().target == second_member);
}

BOOST_AUTO_TEST_CASE(only_replicas_usable_for_failover_count_towards_the_replica_count) {
  const std::function<void(protected_world&)> defects[]{
      [](auto& w) { w.known.silent.insert(third_member); },
      [](auto& w) { w.known.online.erase(third_member); },
      [](auto& w) { w.replica(third_member).has_image = false; },
      [](auto& w) { w.replica(third_member).tree = "old"; }};
  for (const auto& defect : defects) {
    protected_world w;
    w.row.config["cluster.replicas"] = "1";
    BOOST_TEST(failover::has_enough_replicas(w.state, w.row, w.known, {third_member}));
    defect(w);
    BOOST_TEST(!failover::has_enough_replicas(w.state, w.row, w.known, {third_member}));
  }
}

BOOST_AUTO_TEST_CASE(failover_uses_the_next_member_if_the_best_member_cannot_start_the_instance) {
  const std::pair<const char*, std::function<void(protected_world&)>> cases[]{
      {"it does not answer", [](auto& w) { w.known.silent.insert(second_member); }},
      {"it lacks the base image", [](auto& w) { w.replica(second_member).has_image = false; }},
      {"its first sync has not completed",
       [](auto& w) { w.known.members[second_member].replicas.clear(); }},
      {"port in use",
       [](auto& w) {
         w.known.members[second_member].host_obstacles[w.row.head.id] = "port in use";
       }},
      {"it is evacuated",
       [](auto& w) {
         BOOST_REQUIRE(
             w.apply(turn_member{second_member, member_state::created, member_state::evacuating})
                 .done);
       }},
      {"the replica is from before a restore, a rebuild or several moves",
       [](auto& w) { w.replica(second_member).tree = "old"; }},
      {"it has too little memory for the 2048 MiB of the instance",
       [](auto& w) {
         w.row.config["limits.memory"] = "2GiB";
         w.known.members[second_member].memory_total = 1ULL << 30;
       }},
      {"it has no KVM",
       [](auto& w) {
         w.row.type = machine_type;
         w.known.members[third_member].has_kvm = true;
       }},
      {"it is not in the cluster group \"gpu\"", [](auto& w) {
         auto in_group = *w.state.template row<member>({}, {third_member.value});
         in_group.groups = {"gpu"};
         w.put(in_group, in_group.head.id);
         w.row.config["volatile.cluster.group"] = "gpu";
       }}};
  for (const auto& [problem, change] : cases) {
    protected_world w;
    change(w);
    const auto v = w.judged();
    BOOST_CHECK_MESSAGE(v.target == third_member && v.loss_ms == 6500, problem);
    BOOST_TEST(v.replicas.back().problem() == problem);
  }
}

BOOST_AUTO_TEST_CASE(
    each_missing_precondition_of_a_failover_is_reported_as_the_reason_why_it_is_impossible) {
  const std::pair<const char*, std::function<void(protected_world&)>> cases[]{
      {"cluster.healing is not set", [](auto& w) { w.row.config.erase("cluster.healing"); }},
      {"it is stopped", [](auto& w) { w.row.wanted = power::stopped; }},
      {"cluster.healing_threshold is not set",
       [](auto& w) { w.set({{"cluster.healing_threshold", ""}}); }},
      {"the other voters have no quorum without n1; offline: n3",
       [](auto& w) { w.known.online.erase(third_member); }},
      {"it has no replicas: cluster.replicas is not set",
       [](auto& w) { w.row.config.erase("cluster.replicas"); }},
      {"no member has been assigned to store a replica yet",
       [](auto& w) { w.row.holders.clear(); }},
      {"n1 has not confirmed that it fences the instance",
       [](auto& w) { w.row.config.erase(fence::guarded_key); }},
      {"n1 holds no lease: it was shut down on purpose, is starting, or was lost while failover "
       "was suspended",
       [](auto& w) { w.set({}, {{fence::lease_key, ""}}); }}};
  for (const auto& [reason, change] : cases) {
    protected_world w;
    change(w);
    BOOST_TEST(!w.judged().is_possible());
    BOOST_TEST(w.judged().reason == reason);
  }
}

BOOST_AUTO_TEST_CASE(instance_that_is_stopped_in_the_middle_of_a_restart_still_fails_over) {
  row.wanted = power::stopped;
  row.resume = power::running;
  BOOST_TEST(judged().is_possible());
}

BOOST_AUTO_TEST_CASE(evacuated_member_is_chosen_only_if_no_other_member_has_a_recent_replica) {
  BOOST_REQUIRE(
      apply(turn_member{second_member, member_state::created, member_state::evacuated}).done);
  BOOST_CHECK(judged().target == third_member && !judged().is_last_resort);
  replica(third_member).age_ms = 60'000;
  BOOST_CHECK(judged().target == second_member && judged().is_last_resort);
  BOOST_TEST(!failover::has_enough_replicas(state, row, known, {second_member, third_member}));
  BOOST_REQUIRE(apply(set_config{{}, {}, second_member, {{lost_key, "created"}}}).done);
  BOOST_CHECK(judged().target == third_member);
}

BOOST_AUTO_TEST_CASE(planned_stop_removes_the_loss_only_if_the_last_sync_has_succeeded) {
  set({}, fence::keys_of(fence::planned_stop{fence::stop_kind::instances, 1, {{row.head.id}}}));
  BOOST_TEST(judged().loss_ms == 1500U);
  set({},
      fence::keys_of(fence::planned_stop{fence::stop_kind::instances, 1, std::set<object_id>{}}));
  BOOST_CHECK(judged().is_possible() && judged().loss_ms == 0);
  std::set<object_id> too_many_to_list;
  for (std::uint64_t id = 1000; id < 2000; ++id) too_many_to_list.insert({id});
  set({}, fence::keys_of(fence::planned_stop{fence::stop_kind::instances, 1, too_many_to_list}));
  BOOST_TEST(judged().loss_ms == 1500U);
}

BOOST_AUTO_TEST_CASE(
    summed_memory_of_containers_changes_the_target_and_the_verdict_but_not_the_failover) {
  for (const auto id : {second_member, third_member}) {
    known.members[id].memory_total = 8ULL << 30;
    known.members[id].memory_free = 3ULL << 30;
  }
  known.memory_used[row.head.id] = 2ULL << 30;
  const auto predicted = failover::judge_together(state, {row, row, row}, known, {});
  BOOST_CHECK(predicted[0].target == second_member && predicted[1].target == third_member);
  BOOST_TEST(predicted[2].reason.starts_with(
      "n2: it has too little free memory for the instance and for the others"));
  BOOST_TEST(failover::judge_together(state, {row, row, row}, known, {.has_quorum = true})[2]
                 .is_possible());
}

BOOST_AUTO_TEST_CASE(replica_that_a_drill_has_found_damaged_is_used_only_if_there_is_no_other) {
  drill_result found{.outcome = drill_outcome::failed,
                     .on = second_member,
                     .reason = std::string("n2: ") + damaged_replica_text + "/data"};
  found.head.project = {row.head.id.value};
  put(found, drill_result::id_of(drill_kind::failover));
  BOOST_CHECK(judged().target == third_member);
  row.holders = {second_member};
  BOOST_TEST(judged().reason.starts_with("n2: a drill has found the replica damaged"));
  BOOST_TEST(judged({.has_quorum = true}).is_possible());
}

BOOST_AUTO_TEST_CASE(verdict_without_a_replica_member_names_the_reason_of_each_member) {
  row.holders.clear();
  known.online.erase(third_member);
  const auto on = state.row<member>({}, {second_member.value}).value();
  BOOST_REQUIRE(
      apply(raise_warning{warning_type::host_defective, on.id(), key_of(on), "no liblxc"}).done);
  BOOST_TEST(judged({.has_quorum = true}).reason ==
             "no other member can store a replica: n2: it cannot start instances: no liblxc; n3: "
             "it is offline");
}

BOOST_AUTO_TEST_CASE(member_that_returned_after_an_outage_can_be_a_failover_target) {
  BOOST_REQUIRE(
      apply(turn_member{second_member, member_state::created, member_state::returned}).done);
  BOOST_CHECK(judged().target == second_member);
}

BOOST_AUTO_TEST_CASE(replica_from_before_the_last_two_moves_is_used_only_for_a_manual_promotion) {
  row.carried = 1;
  row.generation = 2;
  row.config[fence::guarded_key] = "2";
  BOOST_CHECK(judged().target == second_member &&
              judged().replicas[0].data == failover::replica_freshness::previous);
  row.generation = 3;
  row.config[fence::guarded_key] = "3";
  BOOST_TEST(!judged().is_possible());
  BOOST_CHECK(judged({.is_requested = true}).target == second_member);
}

BOOST_AUTO_TEST_CASE(
    replica_that_is_too_old_or_lacks_a_volume_is_used_only_for_a_manual_promotion) {
  row.config["cluster.replicas.oldest"] = "1S";
  BOOST_TEST(judged().reason.starts_with("n2: the replica is older than cluster.replicas.oldest"));
  row.config.erase("cluster.replicas.oldest");
  put(volume{row.head, "data", "uuid", {900}, {1}, "", {}}, {902});
  row.devices = {
      {"root", {{"type", "disk"}, {"path", "/"}, {"pool", "default"}}},
      {"v", {{"type", "disk"}, {"path", "/v"}, {"pool", "default"}, {"source", "data"}}}};
  BOOST_TEST(judged().reason.starts_with("n2: the replica lacks the volume \"data\""));
  BOOST_CHECK(judged({.is_requested = true}).target == second_member);
  replica(third_member).volumes = {{"uuid", "902"}};
  BOOST_CHECK(judged().target == third_member);
}

BOOST_AUTO_TEST_CASE(vms_that_fail_over_together_must_fit_into_the_free_memory_together) {
  row.type = machine_type;
  row.holders = {second_member};
  known.members[second_member].memory_total = 4ULL << 30;
  known.members[second_member].memory_free = 3ULL << 29;
  const auto both = failover::judge_together(state, {row, row}, known, {});
  BOOST_TEST(both[0].is_possible());
  BOOST_TEST(both[1].reason == "n2: it has too little memory for the 1024 MiB of the instance");
}

BOOST_AUTO_TEST_CASE(instances_that_fail_over_together_cannot_share_a_listen_port) {
  row.holders = {second_member};
  row.devices["http"] = {
      {"type", "proxy"}, {"listen", "tcp:0.0.0.0:80"}, {"connect", "tcp:127.0.0.1:80"}};
  put(row, row.head.id);
  auto other = row;
  const auto second_verdict = [&](const char* listen, const failover::outage& assumed) {
    other.devices["http"]["listen"] = listen;
    return failover::judge_together(state, {row, other}, known, assumed)[1];
  };
  BOOST_TEST(second_verdict("tcp:10.0.0.1:79-81", {}).reason ==
             "n2: another instance that is assigned to that member listens on the same port");
  BOOST_TEST(second_verdict("tcp:10.0.0.1:79-81", {.is_requested = true}).is_possible());
  BOOST_TEST(second_verdict("udp:0.0.0.0:80", {}).is_possible());
  BOOST_TEST(second_verdict("tcp:0.0.0.0:81", {}).is_possible());
}

BOOST_AUTO_TEST_CASE(instances_of_two_lost_members_cannot_fail_over_to_the_same_listen_port) {
  row.holders = {second_member};
  row.devices["http"] = {
      {"type", "proxy"}, {"listen", "tcp:0.0.0.0:80"}, {"connect", "tcp:127.0.0.1:80"}};
  put(row, row.head.id);
  auto other = row;
  other.name = "other";
  other.uuid = "other";
  other.head.id = {903};
  other.owner = third_member;
  put(other, other.head.id);
  known.members[second_member].replicas[other.head.id] = replica(second_member);
  BOOST_REQUIRE(apply(set_config{{}, {}, third_member, {{fence::lease_key, "5000"}}}).done);
  for (const auto& v : failover::judge_together(state, {row, other}, known, {.has_quorum = true}))
    BOOST_TEST(v.reason ==
               "n2: another instance that is assigned to that member listens on the same port");
}

BOOST_AUTO_TEST_CASE(instance_starting_on_the_failover_target_reserves_its_port_and_memory) {
  row.holders = {second_member};
  row.devices["http"] = {
      {"type", "proxy"}, {"listen", "tcp:0.0.0.0:80"}, {"connect", "tcp:127.0.0.1:80"}};
  auto arrived = row;
  arrived.name = "arrived";
  arrived.type = machine_type;
  arrived.owner = second_member;
  arrived.status = instance_status::creating;
  put(arrived, {903});
  BOOST_TEST(judged().reason ==
             "n2: another instance that is starting there listens on the same port");
  row.devices.erase("http");
  row.type = machine_type;
  known.members[second_member].memory_total = 4ULL << 30;
  known.members[second_member].memory_free = 3ULL << 29;
  BOOST_TEST(judged().reason == "n2: it has too little memory for the 1024 MiB of the instance");
  const auto arrived_key = key_of(state.row<instance>(row.head.project, {903}).value());
  BOOST_REQUIRE(
      apply(raise_warning{warning_type::start_failed, second_member, arrived_key, "no init"}).done);
  BOOST_TEST(judged().is_possible());
  BOOST_REQUIRE(apply(settle_warning{warning_type::start_failed, second_member, arrived_key}).done);
  BOOST_TEST(!judged().is_possible());
  arrived.wanted = power::stopped;
  put(arrived, {903});
  BOOST_TEST(judged().is_possible());
}

BOOST_AUTO_TEST_CASE(failover_by_recreation_chooses_a_member_that_can_start_the_instance) {
  image base;
  base.head.project = row.head.project;
  base.fingerprint = row.image_fingerprint = "base";
  base.locations = {second_member};
  put(base, {902});
  row.config = {{"cluster.healing", "recreate"}, {fence::guarded_key, "1"}};
  row.holders.clear();
  known.fleet.set_hosts(scheduler::hosts_of(state, known.online, {}));
  BOOST_CHECK(judged().recreates && judged().target == second_member);
  known.members[second_member].host_obstacles[row.head.id] = "port in use";
  BOOST_CHECK(judged().target == third_member);
  row.image_fingerprint = "deleted";
  BOOST_TEST(judged().reason == "no other online member has its image");
}

BOOST_AUTO_TEST_CASE(instance_without_a_base_image_is_not_recreated) {
  row.config = {{"cluster.healing", "recreate"}, {fence::guarded_key, "1"}};
  row.holders.clear();
  known.fleet.set_hosts(scheduler::hosts_of(state, known.online, {}));
  BOOST_TEST(!judged().is_possible());
  BOOST_TEST(judged().reason.starts_with("it has no base image"));
}

BOOST_FIXTURE_TEST_CASE(shared_disks_fail_over_only_to_a_member_that_reaches_the_same_storage,
                        shared_world) {
  BOOST_CHECK(judged().is_protected && !judged().recreates && judged().target == second_member &&
              judged().loss_ms == 0);
  BOOST_REQUIRE(apply(raise_warning{warning_type::pool_degraded, second_member, key_of(pool),
                                    "no answer", severity::high})
                    .done);
  BOOST_CHECK(judged().target == third_member);
  pool.across.parts[third_member].config["source"] = "other";
  put(pool, {900});
  BOOST_TEST(judged().reason.find("has another source there") != std::string::npos);
  set({{"cluster.healing_threshold", ""}});
  BOOST_TEST(!judged().is_protected);
}

BOOST_FIXTURE_TEST_CASE(shared_disks_change_their_owner_only_after_the_member_is_lost,
                        shared_world) {
  BOOST_TEST(!apply(heal_instance{key_of(row), third_member, 1}).done);
  BOOST_REQUIRE(apply(turn_member{row.owner, member_state::created, member_state::evacuated}).done);
  BOOST_REQUIRE(apply(heal_instance{key_of(row), third_member, 1}).done);
  check_owner(third_member, power::running);
}

BOOST_FIXTURE_TEST_CASE(instance_on_shared_disks_is_not_fenced_if_its_volume_cannot_move,
                        shared_world) {
  BOOST_TEST(fence::wants_healing(state, row));
  auto neighbour = row;
  neighbour.name = neighbour.uuid = "neighbour";
  put(neighbour, {903});
  BOOST_TEST(!judged().is_possible());
  BOOST_TEST(!fence::wants_healing(state, row));
}

BOOST_FIXTURE_TEST_CASE(shared_disks_survive_the_forced_removal_of_their_member, shared_world) {
  BOOST_REQUIRE(apply(remove_member{row.owner, true}).done);
  check_owner(second_member, power::stopped);
}

BOOST_AUTO_TEST_CASE(verdict_says_whether_the_instance_itself_is_the_obstacle) {
  const std::pair<string_map, bool> cases[]{
      {{{"cluster.replicas.interval", "1H"}, {"cluster.replicas.oldest", "1S"}}, true},
      {{{"limits.memory", "900GiB"}}, true},
      {{{"cluster.replicas.interval", "1S"}, {"cluster.replicas.oldest", "1S"}}, false}};
  for (const auto& [keys, is_own] : cases) {
    protected_world w;
    for (auto& [id, host] : w.known.members) host.memory_total = 1ULL << 34;
    w.row.config.insert(keys.begin(), keys.end());
    const auto v = failover::judge(w.state, w.row, w.known, {});
    BOOST_TEST((!v.is_possible() && v.is_misconfigured == is_own));
  }
}

BOOST_AUTO_TEST_SUITE_END()
