#include "actors/pools/pools_actor.hpp"
#include "actors/state/apply.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/spread.hpp"
#include "storage/rows/map_view.hpp"
#include "tests/support/fake_drivers.hpp"
#include "schemas/problems/warning_types.hpp"

#include <boost/test/unit_test.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/scheduler/test_coordinator.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <algorithm>
#include <filesystem>
#include <unistd.h>

using namespace muster;
using namespace muster::keeper;
using std::chrono::seconds;

namespace {

struct manual_scheduler_config : caf::actor_system_config {
  manual_scheduler_config() { set("scheduler.policy", caf::atom("testing")); }
};

/// A standalone server whose reconciler runs when the test advances the time. Its writes are
/// applied as the Raft log would apply them.
struct reconciler_fixture {
  fake_pool_state pools;
  storage::map_view state;
  bool is_member = true;
  bool takes_writes = true;
  int ready = 0;
  bool throws = false;
  bool holds_workers = false;
  std::vector<std::function<void()>> held;
  /// The reported error of each pool; empty if usable.
  std::map<std::string, std::string> reported;

  reconciler_fixture() {
    std::filesystem::create_directories(directory_);
    bootstrap b;
    b.uuid = "u";
    b.first.name = "n1";
    b.first.fingerprint = "f";
    b.level = levels::second;
    BOOST_REQUIRE(apply(b).done);
    start();
  }
  ~reconciler_fixture() {
    stop();
    std::filesystem::remove_all(directory_);
  }
  reconciler_fixture(const reconciler_fixture&) = delete;
  reconciler_fixture& operator=(const reconciler_fixture&) = delete;

  void start() {
    keeper_settings with;
    with.data_dir = directory_;
    with.acting = [this]() -> std::optional<acting_member> {
      if (throws) throw std::runtime_error("injected");
      if (!is_member) return std::nullopt;
      return acting_member{{1}, "u", std::make_unique<storage::map_view>(state)};
    };
    with.readable = [] { return ok(); };
    with.write = [this](command_body body) -> result<outcome> {
      if (!takes_writes) return fail(errc::unavailable, "no leader");
      return apply(std::move(body));
    };
    with.told_ready = [this] { ++ready; };
    with.told_pool = [this](const std::string& pool, const status& in_place, bool) {
      reported[pool] = in_place ? "" : in_place.error().detail;
    };
    with.log = [](const std::string&) {};
    with.pools = {fake_pool(pools)};
    report_unmounted_pools(with);
    const reconcile::work_starter run_or_hold = [this](const std::function<void()>& work) {
      holds_workers ? held.push_back(work) : work();
    };
    keeper_ = system_.spawn(pools_actor, std::move(with), run_or_hold);
  }
  void stop() {
    caf::anon_send_exit(keeper_, caf::exit_reason::user_shutdown);
    run();
    keeper_ = nullptr;
  }
  void run() {
    while (time_.try_run_once()) continue;
  }
  /// Advances the time. The reconciler runs every three seconds.
  void pass(seconds span) {
    for (auto at = seconds(0); at < span; at += seconds(1)) {
      run();
      time_.advance_time(seconds(1));
    }
    run();
  }
  void look() {
    caf::anon_send(keeper_, reconcile_pools{});
    run();
  }

  outcome apply(command_body body) {
    state::transaction tx(state);
    ++index_;
    tx.begin({index_}, 1000 + index_);
    auto done = state::apply(tx, {{}, {"root", "unix", "@"}, {}, std::move(body)});
    state.write(tx.changes(), {index_});
    return done;
  }
  void want(const object& row) { BOOST_REQUIRE(apply(create_object{row}).done); }
  template <class Row>
  [[nodiscard]] Row row(const char* name) const {
    return *state.by_name<Row>({}, name);
  }
  template <class Row>
  [[nodiscard]] part part_of(const char* name) const {
    return row<Row>(name).across.parts.at({1});
  }
  /// Records that the pool has a disk of its own, which is not mounted.
  void give_own_disk(const char* name) const {
    BOOST_REQUIRE(made_files(directory_, table::storage_pool)
                      .note_mark(key_of(row<storage_pool>(name)), true)
                      .ok());
  }
  /// Returns the texts of unresolved warnings.
  [[nodiscard]] std::vector<std::string> warnings() const {
    std::vector<std::string> all;
    for (const auto& w : state.all<warning>())
      if (w.status != warning_status::resolved) all.push_back(w.type + ": " + w.message);
    return all;
  }

private:
  const std::string directory_ =
      std::filesystem::temp_directory_path() / ("keeper_actor_test." + std::to_string(::getpid()));
  std::uint64_t index_ = 0;
  manual_scheduler_config config_;
  caf::actor_system system_{config_};
  caf::scheduler::test_coordinator& time_ =
      dynamic_cast<caf::scheduler::test_coordinator&>(system_.scheduler());
  pools_handle keeper_;
};

storage_pool a_pool(const char* driver = "fake") {
  storage_pool p;
  p.name = "p";
  p.driver = driver;
  p.config["user.a"] = "1";
  p.across.parts[{1}].config["size"] = "5";
  return p;
}

storage_pool a_pool_to_wipe() {
  auto p = a_pool();
  p.across.parts[{1}].config["source.wipe"] = "true";
  return p;
}

/// Sets a key of the pool "p" on its member; an empty value removes the key.
void set_member_key(reconciler_fixture& s, const char* key, const std::string& value) {
  auto p = s.row<storage_pool>("p");
  auto& config = p.across.parts[{1}].config;
  config[key] = value;
  if (value.empty()) config.erase(key);
  BOOST_REQUIRE(s.apply(replace_object{p, p.head.modified}).done);
}

std::ptrdiff_t count_wipes(const reconciler_fixture& s) {
  return std::ranges::count_if(
      s.pools.made, [](const pool_request& w) { return w.config.contains("source.wipe"); });
}

using texts = std::vector<std::string>;

}  // namespace

BOOST_AUTO_TEST_SUITE(pool_reconciler)

BOOST_AUTO_TEST_CASE(wipe_request_applies_to_one_attempt_until_it_is_given_again) {
  for (const auto level : {levels::sixth, levels::seventh}) {
    reconciler_fixture s;
    BOOST_REQUIRE(s.apply(raise_level{level}).done);
    s.pass(seconds(5));
    s.pools.error_text = "a program is missing";
    s.want(a_pool_to_wipe());
    s.pass(seconds(120));
    set_member_key(s, "size", "6");
    s.pass(seconds(5));
    s.stop();
    s.start();
    s.pass(seconds(120));
    BOOST_TEST(s.pools.made.size() > 3U);
    BOOST_TEST(count_wipes(s) == 1);
    if (level < levels::seventh) {
      BOOST_TEST(s.part_of<storage_pool>("p").reason.find("has expired") != std::string::npos);
      set_member_key(s, "source.wipe", "");
      s.pass(seconds(5));
    }
    set_member_key(s, "source.wipe", "true");
    s.pass(seconds(120));
    BOOST_TEST(count_wipes(s) == 2);
  }
}

BOOST_AUTO_TEST_CASE(wipe_request_of_a_pending_pool_does_not_outlive_a_restart) {
  reconciler_fixture s;
  s.pass(seconds(5));
  auto p = a_pool_to_wipe();
  p.across.is_pending = true;
  s.want(p);
  s.stop();
  s.start();
  s.pass(seconds(5));
  p = s.row<storage_pool>("p");
  p.across.is_pending = false;
  BOOST_REQUIRE(s.apply(replace_object{p, p.head.modified}).done);
  s.pass(seconds(5));
  BOOST_TEST(s.pools.made.size() == 1U);
  BOOST_TEST(count_wipes(s) == 0);
}

BOOST_AUTO_TEST_CASE(member_that_missed_the_command_does_not_wipe) {
  reconciler_fixture s;
  s.pass(seconds(5));
  s.want(a_pool_to_wipe());
  const auto key = key_of(s.row<storage_pool>("p"));
  BOOST_REQUIRE(
      s.apply(raise_warning{warning_type::change_missed, {1}, key, "offline", severity::low}).done);
  s.pass(seconds(5));
  BOOST_TEST(s.pools.made.size() == 1U);
  BOOST_TEST(count_wipes(s) == 0);
}

BOOST_AUTO_TEST_CASE(new_pool_is_created_once_and_its_status_is_reported) {
  reconciler_fixture s;
  s.pools.chosen = {{"source", "/there"}};
  s.want(a_pool());
  s.pass(seconds(30));
  BOOST_REQUIRE(s.pools.made.size() == 1U);
  const auto& w = s.pools.made[0];
  BOOST_TEST(w.name == "p");
  BOOST_TEST(w.server == "n1");
  BOOST_TEST(!w.before.has_value());
  BOOST_CHECK((w.config == string_map{{"size", "5"}, {"user.a", "1"}}));
  const auto part = s.part_of<storage_pool>("p");
  BOOST_CHECK(part.state == part_state::created);
  BOOST_CHECK((part.config == string_map{{"size", "5"}, {"source", "/there"}}));
  BOOST_TEST(!owes(s.state, {1}));
  BOOST_TEST(s.reported.at("p") == "");
  BOOST_TEST(s.ready == 1);
}

BOOST_AUTO_TEST_CASE(no_pool_is_created_before_the_server_is_a_member) {
  reconciler_fixture s;
  s.is_member = false;
  s.want(a_pool());
  s.pass(seconds(10));
  BOOST_TEST(s.pools.made.empty());
  BOOST_TEST(s.ready == 0);
  s.is_member = true;
  s.pass(seconds(1));
  BOOST_TEST(s.pools.made.size() == 1U);
  BOOST_TEST(s.ready == 1);
}

BOOST_AUTO_TEST_CASE(pool_that_cannot_be_created_is_reported_and_retried_at_every_third_poll) {
  reconciler_fixture s;
  s.run();
  s.pools.error_text = "no disk";
  s.want(a_pool());
  s.look();
  BOOST_TEST(s.pools.made.size() == 1U);
  BOOST_CHECK(s.part_of<storage_pool>("p").state == part_state::errored);
  BOOST_TEST(s.warnings() == texts{"Storage pool unavailable: no disk"},
             boost::test_tools::per_element());
  BOOST_TEST(s.reported.at("p") == "no disk");
  s.pass(seconds(8));
  BOOST_TEST(s.pools.made.size() == 1U);
  s.pools.error_text = "";
  s.pass(seconds(1));
  BOOST_TEST(s.pools.made.size() == 2U);
  BOOST_CHECK(s.part_of<storage_pool>("p").state == part_state::created);
  BOOST_TEST(s.warnings().empty());
}

BOOST_AUTO_TEST_CASE(
    changed_pool_is_reconciled_at_once_and_the_driver_also_gets_the_previous_configuration) {
  reconciler_fixture s;
  s.want(a_pool());
  s.pass(seconds(1));
  auto next = s.row<storage_pool>("p");
  next.config["user.a"] = "2";
  BOOST_REQUIRE(s.apply(replace_object{next, next.head.modified}).done);
  s.look();
  BOOST_REQUIRE(s.pools.made.size() == 2U);
  BOOST_TEST(s.pools.made[1].before->at("user.a") == "1");
  BOOST_TEST(s.pools.made[1].config.at("user.a") == "2");
}

BOOST_AUTO_TEST_CASE(pool_status_is_reported_again_after_a_failed_write) {
  reconciler_fixture s;
  s.takes_writes = false;
  s.want(a_pool());
  s.pass(seconds(1));
  BOOST_TEST(owes(s.state, {1}));
  s.takes_writes = true;
  s.pass(seconds(3));
  BOOST_TEST(!owes(s.state, {1}));
  BOOST_TEST(s.pools.made.size() == 1U);
}

BOOST_AUTO_TEST_CASE(deleted_pool_is_removed_and_a_failed_removal_is_reported) {
  reconciler_fixture s;
  s.want(a_pool());
  s.pass(seconds(1));
  s.pools.error_text = "it is busy";
  BOOST_REQUIRE(s.apply(erase_object{key_of(s.row<storage_pool>("p")), {}}).done);
  s.look();
  BOOST_TEST(s.pools.removed == texts{"p"}, boost::test_tools::per_element());
  BOOST_REQUIRE(s.state.all<leftover>().size() == 1U);
  BOOST_TEST(s.state.all<leftover>()[0].reason == "it is busy");
  s.look();
  BOOST_TEST(s.pools.removed.size() == 1U);
  s.pools.error_text = "";
  s.pass(seconds(9));
  BOOST_TEST(s.pools.removed.size() == 2U);
  BOOST_TEST(s.state.all<leftover>().empty());
}

BOOST_AUTO_TEST_CASE(all_pools_are_reconciled_after_a_restart) {
  reconciler_fixture s;
  s.want(a_pool());
  s.pass(seconds(1));
  s.stop();
  s.start();
  s.pass(seconds(1));
  BOOST_REQUIRE(s.pools.made.size() == 2U);
  BOOST_TEST(s.pools.made[1].was_made);
  BOOST_TEST(s.pools.made[1].before.has_value());
}

BOOST_AUTO_TEST_CASE(pool_with_an_unknown_driver_fails_with_an_error_that_names_the_driver) {
  reconciler_fixture s;
  s.want(a_pool("newer"));
  s.pass(seconds(1));
  BOOST_TEST(s.part_of<storage_pool>("p").reason ==
             "this version of the server does not support the storage driver \"newer\"");
  BOOST_TEST(s.pools.made.empty());
}

BOOST_AUTO_TEST_CASE(pool_with_its_own_disk_is_unavailable_from_the_start_until_it_is_mounted) {
  reconciler_fixture s;
  s.want(a_pool());
  s.pass(seconds(1));
  s.stop();
  s.give_own_disk("p");
  s.is_member = false;
  s.start();
  BOOST_TEST(s.reported.at("p") == "its disk has not been mounted yet");
  s.is_member = true;
  s.pass(seconds(1));
  BOOST_TEST(s.reported.at("p") == "");
}

BOOST_FIXTURE_TEST_CASE(pass_that_throws_is_repeated, reconciler_fixture) {
  throws = true;
  want(a_pool());
  pass(seconds(3));
  BOOST_TEST(reported.empty());
  throws = false;
  pass(seconds(3));
  BOOST_TEST(reported.contains("p"));
}

BOOST_FIXTURE_TEST_CASE(changes_during_a_slow_pass_cause_one_more_pass_and_keep_the_timer,
                        reconciler_fixture) {
  run();
  holds_workers = true;
  for (int n = 0; n < 5; ++n) look();
  pass(seconds(10));
  look();
  for (int passes = 0; passes < 2; ++passes) {
    BOOST_REQUIRE_EQUAL(held.size(), 1U);
    std::exchange(held, {}).front()();
    run();
  }
  BOOST_TEST(held.empty());
  holds_workers = false;
  want(a_pool());
  pass(seconds(3));
  BOOST_TEST(reported.contains("p"));
}

BOOST_FIXTURE_TEST_CASE(pool_that_hangs_delays_other_pools_only_briefly, reconciler_fixture) {
  run();
  want(a_pool());
  holds_workers = true;
  look();
  std::exchange(held, {}).front()();  // the listing
  run();
  BOOST_REQUIRE_EQUAL(held.size(), 1U);  // the creation of "p", which hangs
  holds_workers = false;
  auto other = a_pool();
  other.name = "q";
  want(other);
  look();
  BOOST_TEST(!reported.contains("q"));  // "q" may need the same device
  pass(seconds(9));
  BOOST_TEST(reported.contains("q"));
  BOOST_TEST(!reported.contains("p"));
  held.front()();
  run();
  BOOST_CHECK(part_of<storage_pool>("p").state == part_state::created);
}

BOOST_FIXTURE_TEST_CASE(member_becomes_ready_without_a_pool_that_hangs_at_its_start,
                        reconciler_fixture) {
  want(a_pool());
  holds_workers = true;
  run();
  std::exchange(held, {}).front()();  // the listing
  run();
  holds_workers = false;
  pass(seconds(29));
  BOOST_TEST(ready == 0);
  pass(seconds(2));
  BOOST_TEST(ready == 1);
  BOOST_TEST(reported.at("p").starts_with("it is still being set up"));
  std::exchange(held, {}).front()();
  // The actor's report has overtaken the worker's. Only a worker may correct it.
  reported["p"] = "late";
  holds_workers = true;
  run();
  BOOST_TEST(reported.at("p") == "late");
  while (!held.empty()) {
    for (const auto& work : std::exchange(held, {})) work();
    run();
  }
  BOOST_TEST(reported.at("p") == "");
}

BOOST_AUTO_TEST_SUITE_END()
