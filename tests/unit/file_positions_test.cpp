#include "schemas/file_positions.hpp"

#include "actors/state/healing_conditions.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/intent.hpp"
#include "schemas/only_copies.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/volume_replicas.hpp"
#include "storage/instances/sync_history.hpp"
#include "tests/unit/state_world.hpp"

using namespace muster;

namespace {

/// Three members. The protected instance "db" runs on n2 with a volume, and has a replica on n3.
struct position_world : world {
  row_key db;
  row_key logs;

  explicit position_world(std::uint32_t level = levels::seventh) : world(cluster_of_one(level)) {
    for (const char* name : {"n2", "n3"}) join(name, name);
    storage_pool pool;
    pool.name = "p";
    pool.driver = "dir";
    auto i = an_instance(*this, "db");
    volume v{{}, "logs", "uuid-of-logs", succeed(create_object{pool}).id, {2}, "", {}};
    v.head.project = i.head.project;
    logs = {table::volume, i.head.project, succeed(create_object{v}).id};
    i.owner = {2};
    i.uuid = "uuid-of-db";
    i.config = {
        {"cluster.replicas", "1"}, {"cluster.healing", "replica"}, {fence::guarded_key, "1"}};
    i.devices = {{"root", {{"type", "disk"}, {"pool", "p"}, {"path", "/"}}},
                 {"d", {{"type", "disk"}, {"pool", "p"}, {"source", "logs"}, {"path", "/d"}}}};
    db = {table::instance, i.head.project, succeed(create_object{i}).id};
    succeed(want_instance{db, power::running, ""});
    succeed(report_instance{db, 1, instance_status::running, ""});
    succeed(place_replicas{db, 1, {{3}}});
    succeed(seed_replica{db, 1, "", {3}, std::vector(level >= levels::seventh, logs.id.value)});
    succeed(set_config{{}, {}, {2}, {{fence::lease_key, "9000"}}});
  }
  outcome succeed(command_body body) {
    auto done = apply(std::move(body));
    BOOST_REQUIRE_MESSAGE(done.done, done.why.detail);
    return done;
  }
  void join(const std::string& name, const std::string& print, member_id replaces = {}) {
    auto ticket = join_token_for(name, print);
    ticket.replaces = replaces;
    succeed(create_object{ticket});
    succeed(join_member{print, named(name, print), {}});
  }
  [[nodiscard]] instance row() const { return std::get<instance>(*state.get(db)); }
  [[nodiscard]] bool has_warning(const char* type, const row_key& about) const {
    return std::ranges::any_of(state.referring<warning>(by_subject(about)), [&](const warning& w) {
      return w.type == type && w.status != warning_status::resolved;
    });
  }
  [[nodiscard]] heal_instance promotion() const {
    return {db, {3}, row().generation, 0, {{"uuid-of-logs", "next"}}, true, power::running};
  }
};

instances::reported_replica replica_at(std::uint64_t number, std::uint64_t generation = 5,
                                       const std::string& tree = "") {
  return {{3}, {generation, tree}, number};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(file_positions)

BOOST_AUTO_TEST_CASE(position_only_rises_and_belongs_to_its_lineage) {
  position_world w;
  w.succeed(record_position{w.db, lineage_of(w.row()), 4});
  BOOST_TEST(!w.apply(record_position{w.db, lineage_of(w.row()), 4}).done);
  BOOST_TEST(!w.apply(record_position{w.db, "2 ", 5}).done);
  w.succeed(restore_instance{w.db, 1, {}, "tree-1", ""});
  BOOST_TEST(!position_of(w.state, w.row()));
  BOOST_TEST(last_position_of(w.state, w.db.id).position == 4U);
}

BOOST_AUTO_TEST_CASE(replica_takes_the_place_of_a_held_instance_only_once_that_has_stopped) {
  position_world w;
  BOOST_TEST(!w.apply(w.promotion()).done);
  w.succeed(note_newer_replica{w.db, lineage_of(w.row()), {3}, false, "newer"});
  BOOST_TEST(!w.apply(w.promotion()).done);
  BOOST_TEST(!w.apply(place_replicas{w.db, 1, {{1}}}).done);
  w.succeed(report_instance{w.db, 1, instance_status::stopped, ""});
  w.succeed(w.promotion());
  BOOST_TEST(check_nothing_held(w.state, w.row()).ok());
  BOOST_TEST(!w.has_warning(warning_type::replica_is_newer, w.db));
}

BOOST_AUTO_TEST_CASE(only_held_files_can_be_accepted) {
  position_world w;
  auto found = w.row();
  found.generation = 7;
  found.tree = "tree-1";
  const accept_files command{found, found.head.modified, {}, 9};
  BOOST_TEST(!w.apply(command).done);
  const auto next_id = w.state.only<counters>()->next_object;
  w.succeed(record_position{w.db, lineage_of(w.row()), 0, {}, file_fault::newer, "both", true});
  BOOST_TEST(w.state.only<counters>()->next_object > next_id + 100'000);
  BOOST_TEST(w.has_warning(warning_type::files_set_back, w.db));
  w.succeed(command);
  BOOST_TEST(w.row().tree == "tree-1");
  BOOST_TEST(position_of(w.state, w.row()).value_or(file_position{}).position == 9U);
  BOOST_TEST(!w.has_warning(warning_type::files_set_back, w.db));
}

BOOST_AUTO_TEST_CASE(successor_inherits_the_replicas_of_an_instance_that_awaits_a_promotion) {
  position_world w;
  w.succeed(remove_member{{2}, true});
  BOOST_TEST(only_copies_on(w.state, {{3}}) ==
             (std::vector<std::string>{"instance default/db", "storage volume default/logs"}));
  w.join("n3", "other", {3});
  BOOST_CHECK(awaits_promotion(w.row()) && w.row().owner == member_id{4});
  BOOST_TEST(replica_on(w.state, w.logs.id, {4}).has_value());
  auto promotion = w.promotion();
  promotion.owner = {4};
  w.succeed(promotion);
}

BOOST_AUTO_TEST_CASE(volumes_of_a_replaced_member_are_erased_only_below_level_12) {
  for (const auto level : {levels::sixth, levels::seventh}) {
    position_world w(level);
    w.succeed(place_replicas{w.db, 1, {}});
    w.join("n2", "other", {2});
    const auto v = w.state.get(w.logs);
    BOOST_TEST((v && has_lost_files(w.state, *v)) == (level == levels::seventh));
    BOOST_TEST(w.has_warning(warning_type::files_missing, w.logs) == (v != nullptr));
  }
}

BOOST_AUTO_TEST_CASE(adopted_replica_brings_back_the_records_under_their_ids) {
  position_world w;
  const adopt_replica command{w.row(), {1}, {*w.state.get(w.logs)}};
  w.succeed(remove_member{{3}, true});
  w.succeed(remove_member{{2}, true});
  BOOST_REQUIRE(!w.state.get(w.db) && !w.state.get(w.logs));
  w.succeed(command);
  BOOST_CHECK(awaits_promotion(w.row()) && w.row().owner == member_id{1});
  BOOST_TEST(w.has_warning(warning_type::promotion_awaited, w.db));
  BOOST_TEST(std::get<volume>(*w.state.get(w.logs)).config.contains("volatile.kept_for"));
}

BOOST_AUTO_TEST_CASE(dead_member_is_offline_at_once_and_its_lease_is_awaited_once) {
  position_world w;
  w.succeed(recover_cluster{2, 1, {1}, {{2}}});
  BOOST_TEST(w.state.row<member_standing>({}, {2}).value_or(member_standing{}).is_offline);
  BOOST_CHECK(w.row().generation == 1 && w.row().wanted == power::running);
  auto pending = w.state.row<pending_failover>({}, w.db.id).value_or(pending_failover{});
  BOOST_TEST(std::exchange(pending.lease_ms, 0) == 9000U);
  w.succeed(store_progress{pending});
  BOOST_TEST(w.state.all<pending_failover>().empty());
  w.succeed(remove_member{{2}, true});
  pending = w.state.row<pending_failover>({}, w.db.id).value_or(pending_failover{});
  BOOST_CHECK(pending.lease_ms == 0 && pending.awaits_leader);
}

BOOST_AUTO_TEST_CASE(files_that_were_set_back_include_no_later_sync) {
  const instances::file_lineage files{5, ""};
  instances::sync_history history{{1}, 5};
  begin_sync_range(history, "", 0, 17);
  const auto first = history.ranges.back().first;
  history.ranges.back().last = first + 2;
  auto set_back = history;
  history.ranges.back().last = first + 9;
  begin_sync_range(history, "", 0, 1'000'000);
  history.ranges.back().last = history.ranges.back().first;
  begin_sync_range(set_back, "", 0, 2'000'000);
  set_back.ranges.back().last += 100;
  BOOST_TEST(includes_sync(set_back, files, replica_at(first + 2)));
  for (const auto later : {first + 3, history.ranges.back().last}) {
    BOOST_TEST(includes_sync(history, files, replica_at(later)));
    BOOST_TEST(!includes_sync(set_back, files, replica_at(later)));
  }
  BOOST_CHECK(*instances::parse_sync_history(text_of(set_back)) == set_back);
}

BOOST_AUTO_TEST_CASE(recorded_changes_outrank_a_replica) {
  instances::sync_history history{{1}, 5};
  begin_sync_range(history, "tree-1", 0, 17);
  const auto unknown = history.ranges.back().first + 50;
  BOOST_TEST(includes_sync(history, {5, "tree-1"}, replica_at(1'800'000'000'000)));
  BOOST_TEST(includes_sync(history, {5, "tree-1"}, replica_at(unknown, 4, "tree-1")));
  BOOST_TEST(includes_sync(history, {5, "tree-2"}, replica_at(unknown, 5, "tree-1")));
  BOOST_TEST(!includes_sync(history, {5, "tree-1"}, replica_at(unknown, 5, "tree-1")));
  BOOST_TEST(!includes_sync(history, {5, "tree-1"}, replica_at(unknown, 5, "tree-3")));
  BOOST_TEST(!includes_sync(history, {5, "tree-1"}, replica_at(1, 6, "tree-1")));
}

BOOST_AUTO_TEST_CASE(history_of_many_runs_is_bounded_and_keeps_its_first_sync) {
  instances::sync_history history{{1}, 5};
  std::uint64_t first = 0;
  for (std::uint64_t run = 0; run < 1000; ++run) {
    begin_sync_range(history, "", 0, run);
    history.ranges.back().last = history.ranges.back().first;
    if (run == 0) first = history.ranges.back().first;
  }
  BOOST_TEST(history.ranges.size() == 256U);
  BOOST_TEST(includes_sync(history, {5, ""}, replica_at(first)));
}

BOOST_AUTO_TEST_SUITE_END()
