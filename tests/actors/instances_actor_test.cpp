#include "actors/instances/instances_actor.hpp"

#include "actors/instances/recovery/lost.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/row_scopes.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/container_files.hpp"
#include "tests/actors/fake_driver.hpp"
#include "tests/actors/stepped.hpp"

#include <filesystem>

using namespace muster;
using namespace muster::instances;
using namespace std::chrono_literals;

namespace {

/// The instances actor of a member, with a driver that only records calls.
struct instances_fixture {
  stepped actors;
  world w = cluster_of_one(levels::of_this_build);
  std::string data_dir;
  std::shared_ptr<fake_driver> driver = std::make_shared<fake_driver>();
  std::vector<std::function<void()>> work;  ///< jobs that have not finished yet
  std::vector<std::function<void()>> upkeep;  ///< the other jobs, while `holds_upkeep` is set
  bool holds_upkeep = false;
  std::uint64_t forced_ends = 0;            ///< how often fencing has killed the member's instances
  bool is_acting = true;                    ///< false: the member has no cluster state yet
  instances_handle keeper;

  instances_fixture() {
    char place[] = "/tmp/muster-test-XXXXXX";
    BOOST_REQUIRE(::mkdtemp(place));
    data_dir = place;
    instances_settings with;
    with.data_dir = data_dir;
    with.drivers = {driver, driver, driver, driver};
    with.acting = [this]() -> std::optional<acting_member> {
      if (!is_acting) return std::nullopt;
      return acting_member{{1}, "u", std::make_unique<storage::map_view>(w.state)};
    };
    with.readable = [] { return ok(); };
    with.write = [this](command_body body, const requestor& who,
                        const std::string&) -> result<outcome> {
      auto done = w.apply(std::move(body), {}, who);
      if (!done.done) return done.why;
      return done;
    };
    with.fetch_image = [](project_id, const std::string&) { return ok(); };
    with.log = [](const std::string&) {};
    with.admit = [](const state_view&, const instance&) { return ok(); };
    with.has_files = [](const state_view&, const volume&, const std::string&) { return ok(); };
    with.forced_ends = [this] { return forced_ends; };
    with.begin_work = [this](std::function<void()> what) { work.push_back(std::move(what)); };
    with.begin_upkeep = [this](std::function<void()> what) { holds_upkeep ? upkeep.push_back(std::move(what)) : what(); };
    with.now = [this] { return actors.now(); };
    keeper = actors.spawn(instances_actor, with);
  }
  ~instances_fixture() {
    actors.end(keeper);
    std::filesystem::remove_all(data_dir);
  }
  instances_fixture(const instances_fixture&) = delete;
  instances_fixture& operator=(const instances_fixture&) = delete;

  instance make(const std::string& name, power wanted) {
    auto i = an_instance(w, name);
    i.generation = 1;
    i.uuid = "uuid-" + name;
    i.wanted = wanted;
    i.status = instance_status::stopped;
    const auto made = w.apply(create_object{i});
    BOOST_REQUIRE(made.done);
    return *w.state.row<instance>(i.head.project, made.id);
  }
  instance now(const instance& i) { return *w.state.row<instance>(i.head.project, i.head.id); }
  /// Runs all pending jobs, and the jobs that they cause, to completion.
  void finish() {
    while (!work.empty()) {
      for (auto& one : std::exchange(work, {})) one();
      actors.run();
    }
  }
  /// Advances the time, and runs every job to completion as soon as it begins.
  void pass(std::chrono::milliseconds time) {
    for (; time.count() > 0; time -= 1s) {
      actors.pass(1s);
      finish();
    }
  }
  std::future<status> ask(const instance& i, orders::any what) {
    auto o = std::make_shared<order>(order{key_of(i), std::move(what)});
    auto answer = o->answer.get_future();
    actors.tell(keeper, begin_order{o});
    return answer;
  }
  std::size_t count(const std::string& what) const {
    return static_cast<std::size_t>(std::count(driver->done.begin(), driver->done.end(), what));
  }
};

void kill_and_expect_restart(instances_fixture& k, const instance& i) {
  BOOST_REQUIRE(k.driver->running.erase(i.head.id) == 1U);
  k.pass(3s);
  BOOST_TEST(k.count("start " + std::to_string(i.head.id.value)) == 2U);
  BOOST_CHECK(k.now(i).wanted == power::running);
}

bool is_ready(std::future<status>& answer) {
  return answer.wait_for(0s) == std::future_status::ready;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(instances_actor_itself)

BOOST_AUTO_TEST_CASE(instance_that_should_run_is_started_exactly_once) {
  instances_fixture k;
  const auto i = k.make("a", power::running);
  const auto start = "start " + std::to_string(i.head.id.value);
  k.pass(2s);
  BOOST_TEST(k.count(start) == 1U);
  BOOST_CHECK(k.now(i).status == instance_status::running);
  k.pass(5s);
  BOOST_TEST(k.count(start) == 1U);
}

BOOST_AUTO_TEST_CASE(instance_that_is_fenced_during_its_start_is_restarted) {
  instances_fixture k;
  const auto i = k.make("a", power::running);
  for (int n = 0; n < 2; ++n) k.actors.pass(1s);  // the start begins but does not finish yet
  ++k.forced_ends;
  // The actor notices that fencing has killed the instance before the start job reports its result.
  k.actors.pass(1s);
  k.finish();
  kill_and_expect_restart(k, i);
}

BOOST_AUTO_TEST_CASE(instance_that_dies_shortly_after_the_member_was_fenced_is_started_again) {
  instances_fixture k;
  const auto i = k.make("a", power::running);
  k.pass(3s);
  ++k.forced_ends;
  k.pass(1s);
  kill_and_expect_restart(k, i);
}

BOOST_AUTO_TEST_CASE(failed_start_is_retried_with_back_off) {
  instances_fixture k;
  k.driver->start_ends = fail(errc::refused, "its image is damaged");
  const auto i = k.make("a", power::running);
  const auto start = "start " + std::to_string(i.head.id.value);
  k.pass(20s);
  const auto first = k.count(start);
  BOOST_TEST(first >= 2U);
  BOOST_TEST(first <= 8U);
  k.driver->start_ends = ok();
  k.pass(60s);
  BOOST_CHECK(k.now(i).status == instance_status::running);
}

/// The commands for one instance run sequentially, and do not block commands for other instances.
BOOST_AUTO_TEST_CASE(commands_for_one_instance_run_one_at_a_time) {
  instances_fixture k;
  const auto a = k.make("a", power::stopped);
  const auto b = k.make("b", power::stopped);
  k.pass(1s);
  auto start = k.ask(a, orders::start{});
  auto freeze = k.ask(a, orders::freeze{});
  auto other = k.ask(b, orders::start{});
  BOOST_TEST(k.work.size() == 2U);
  BOOST_TEST(!is_ready(start));
  k.finish();
  BOOST_TEST(start.get().ok());
  BOOST_TEST(freeze.get().ok());
  BOOST_TEST(other.get().ok());
  BOOST_CHECK(k.now(a).status == instance_status::frozen);
}

/// A forced stop does not wait for the clean stop that it overrides.
BOOST_AUTO_TEST_CASE(forced_stop_kills_the_instance_while_a_clean_stop_is_pending) {
  instances_fixture k;
  const auto i = k.make("a", power::running);
  k.pass(2s);
  auto patient = k.ask(i, orders::stop{false, 600});
  auto forced = k.ask(i, orders::stop{true});
  BOOST_REQUIRE(k.work.size() == 2U);
  k.work.back()();  // the kill, while the clean stop is pending
  k.work.pop_back();
  BOOST_TEST(k.driver->killed.contains(i.head.id));
  k.finish();
  BOOST_TEST(patient.get().ok());
  BOOST_TEST(forced.get().ok());
  BOOST_CHECK(k.now(i).wanted == power::stopped);
}

BOOST_AUTO_TEST_CASE(missing_instance_cannot_be_started) {
  instances_fixture k;
  auto i = k.make("a", power::stopped);
  i.head.id = {9999};
  auto answer = k.ask(i, orders::start{});
  k.finish();
  const auto how = answer.get();
  BOOST_REQUIRE(!how);
  BOOST_CHECK(how.error().code == errc::not_found);
}

BOOST_AUTO_TEST_CASE(emulation_warning_is_resolved_on_a_member_without_vms) {
  constexpr const char* type = "Virtual machines are emulated";
  instances_fixture k;
  k.make("container", power::running);
  BOOST_REQUIRE(k.w.apply(raise_warning{type, {1}, {}, "no KVM", severity::moderate}).done);
  k.pass(2s);
  BOOST_TEST(!state::is_raised(k.w.state, type, {1}, {}));
}

BOOST_AUTO_TEST_CASE(record_file_is_written_only_after_the_instance_has_claimed_its_directory) {
  instances_fixture k;
  const auto i = k.make("a", power::stopped);
  const auto directory = container_directory(k.data_dir, i.head.id);
  std::filesystem::create_directories(directory + "/" + arrived_name);
  log_index noted;
  note_record(k.w.state, i, directory, noted);
  BOOST_TEST(holds_nothing_own(directory));
  BOOST_REQUIRE(store_container_identity(directory, {"u", i.uuid, i.generation, layout::copy}));
  note_record(k.w.state, i, directory, noted);
  BOOST_CHECK(read_last_record(directory));
}

BOOST_AUTO_TEST_CASE(record_file_follows_a_renamed_snapshot_before_the_next_full_upkeep) {
  instances_fixture k;
  const auto i = k.make("a", power::stopped);
  const auto directory = container_directory(k.data_dir, i.head.id);
  std::filesystem::create_directories(directory);
  BOOST_REQUIRE(store_container_identity(directory, {"u", i.uuid, i.generation, layout::copy}));
  instance_snapshot one;
  one.head.project = within(i);
  one.home = i.head.project;
  one.name = "before";
  one.uuid = "s1";
  one.was = i;
  const auto made = k.w.apply(create_object{one});
  BOOST_REQUIRE(made.done);
  k.pass(3s);
  const row_key key{table::instance_snapshot, within(i), made.id};
  BOOST_REQUIRE(k.w.apply(rename_object{key, "after"}).done);
  k.actors.tell(k.keeper, snapshots_changed{parents_of_changed_snapshots({{{key, nullptr}}, {}})});
  k.pass(2s);
  const auto stored = read_last_record(directory);
  BOOST_REQUIRE(stored && stored->kept.size() == 1U);
  BOOST_TEST(name_of(stored->kept.front()) == "after");
}

BOOST_AUTO_TEST_CASE(autostart_does_not_undo_a_stop_that_came_before_the_first_reconciliation) {
  instances_fixture k;
  k.is_acting = false;
  k.actors.run();
  k.is_acting = true;
  const auto with_autostart = [&](const std::string& name) {
    auto i = k.make(name, power::stopped);
    i.config["boot.autostart"] = "true";
    BOOST_REQUIRE(k.w.apply(replace_object{i, {}}).done);
    return k.now(i);
  };
  const auto stopped = with_autostart("stopped");
  const auto untouched = with_autostart("untouched");
  for (const auto& what : {orders::any{orders::start{}}, orders::any{orders::stop{true}}}) {
    auto answer = k.ask(stopped, what);
    k.finish();
    BOOST_REQUIRE(answer.get().ok());
  }
  k.pass(3s);
  BOOST_TEST(!k.driver->running.contains(stopped.head.id));
  BOOST_TEST(k.driver->running.contains(untouched.head.id));
}

BOOST_AUTO_TEST_CASE(pool_that_hangs_delays_no_instance_of_another_pool) {
  instances_fixture k;
  const auto stalled = k.make("stalled", power::running);
  k.driver->pools[stalled.head.id] = "slow";
  k.pass(3s);
  k.holds_upkeep = true;
  k.actors.pass(1s);
  const auto hanging = std::exchange(k.upkeep, {});
  BOOST_REQUIRE(hanging.size() == 1U);  // the observation of the only pool with instances
  k.holds_upkeep = false;
  const auto other = k.make("other", power::running);
  k.pass(3s);
  BOOST_CHECK(k.now(other).status == instance_status::running);
  k.driver->running.at(other.head.id).is_running = false;
  k.pass(3s);
  BOOST_CHECK(k.now(other).status == instance_status::stopped);
  BOOST_CHECK(k.now(stalled).status == instance_status::running);
}

BOOST_AUTO_TEST_CASE(observation_from_before_a_start_is_not_taken_for_an_exit) {
  instances_fixture k;
  const auto i = k.make("a", power::stopped);
  k.driver->pools[i.head.id] = "slow";
  k.pass(3s);
  k.holds_upkeep = true;
  k.actors.pass(1s);
  auto started = k.ask(i, orders::start{});
  for (auto& observe : std::exchange(k.upkeep, {})) {
    auto before = std::exchange(k.driver->running, {});
    k.finish();
    std::swap(before, k.driver->running);
    observe();  // sees the instance as it was before the start, and reports after the start
    k.driver->running = std::move(before);
  }
  k.holds_upkeep = false;
  k.actors.run();
  k.pass(3s);
  BOOST_TEST(started.get().ok());
  BOOST_CHECK(k.now(i).wanted == power::running);
  BOOST_TEST(k.count("start " + std::to_string(i.head.id.value)) == 1U);
}

BOOST_AUTO_TEST_CASE(start_waits_for_the_report_of_an_exit_and_is_not_undone_by_it) {
  instances_fixture k;
  const auto i = k.make("a", power::running);
  const auto other = k.make("b", power::stopped);
  k.pass(3s);
  k.driver->running.at(i.head.id).is_running = false;
  k.holds_upkeep = true;
  k.actors.pass(1s);
  for (auto& observe : std::exchange(k.upkeep, {})) observe();
  k.actors.run();  // the report of the exit has begun
  auto started = k.ask(i, orders::start{});
  auto unrelated = k.ask(other, orders::start{});
  k.finish();
  BOOST_TEST(is_ready(unrelated));
  BOOST_TEST(!is_ready(started));
  k.driver->running.erase(i.head.id);
  k.holds_upkeep = false;
  for (auto& report : std::exchange(k.upkeep, {})) report();
  k.actors.run();
  k.pass(3s);
  BOOST_TEST(started.get().ok());
  BOOST_CHECK(k.now(i).wanted == power::running);
  BOOST_CHECK(k.now(i).status == instance_status::running);
}

BOOST_AUTO_TEST_SUITE_END()
