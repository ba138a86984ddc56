#include "actors/networks/host/tunnel_results.hpp"
#include "actors/networks/job_queue.hpp"
#include "actors/networks/networks_actor.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/spread.hpp"
#include "tests/actors/stepped.hpp"
#include "schemas/problems/warning_types.hpp"

#include <caf/typed_event_based_actor.hpp>

#include <filesystem>
#include <unistd.h>

using namespace muster;
using namespace muster::networks;
using std::chrono::seconds;

namespace {

/// The state of a fake network driver that creates nothing: the calls that it has received, and the
/// results that it returns.
struct fake_kernel {
  unsigned builds = 0;  ///< how many reconcile runs had to create the network
  unsigned runs = 0;
  std::vector<std::string> removed;
  std::string missing = "it was gone";
  std::string failure;
  std::string blocked;
};

class fake_reconciler final : public network_reconciler {
public:
  explicit fake_reconciler(fake_kernel& kernel) : kernel_(kernel) {}
  [[nodiscard]] bool exists(const network&) const override { return kernel_.missing.empty(); }
  network_outcome reconcile(const network_task&) override {
    ++kernel_.runs;
    if (!kernel_.failure.empty()) return {fail(errc::refused, kernel_.failure)};
    if (!kernel_.missing.empty()) ++kernel_.builds;
    return {.missing = std::exchange(kernel_.missing, {}), .blocked_by_firewall = kernel_.blocked};
  }
  status remove(const network& built) override {
    kernel_.removed.push_back(built.name);
    kernel_.missing = "it was gone";
    return ok();
  }

private:
  fake_kernel& kernel_;
};

/// A simulated member whose networks actor runs when the test advances the time.
struct simulated_member {
  world log = cluster_of_one(levels::of_this_build);
  fake_kernel kernel;
  bool has_quorum = true;
  bool is_removed = false;
  std::string directory =
      std::filesystem::temp_directory_path() / ("network_jobs_test." + std::to_string(::getpid()));
  stepped time;
  networks_handle actor;

  simulated_member() { start(); }
  simulated_member(const simulated_member&) = delete;
  simulated_member& operator=(const simulated_member&) = delete;
  ~simulated_member() {
    stop();
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
  }
  void start() {
    network_driver driver;
    driver.name = "fake";
    driver.create = [this](const std::string&, wireguard&) {
      return std::make_unique<fake_reconciler>(kernel);
    };
    const member_access access{
        .data_dir = directory,
        .acting = [this]() -> std::optional<acting_member> {
          if (is_removed) return std::nullopt;
          return acting_member{{1}, "u", std::make_unique<storage::map_view>(log.state)};
        },
        .readable = [this] { return has_quorum ? ok() : fail(errc::no_quorum, "no quorum"); },
        .has_leader = [this] { return has_quorum; },
        .is_removed = [this] { return is_removed; },
        .write = [this](command_body body) -> result<outcome> {
          return log.apply(std::move(body));
        },
        .log = [](const std::string&) {},
        .is_online = [](member_id) { return true; }};
    actor = time.spawn(networks_actor, networks_settings{access, {driver}, true});
  }
  void stop() {
    caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
    time.run();
    actor = nullptr;
  }
  row_key want_network() {
    network row;
    row.name = "net0";
    row.type = "fake";
    return {table::network, {}, log.apply(create_object{row}).id};
  }
  [[nodiscard]] std::string open_warnings() const {
    std::string all;
    for (const auto& one : log.state.all<warning>())
      if (one.status != warning_status::resolved) all += one.type + ": " + one.message;
    return all;
  }
};

row_key network_of(std::uint64_t project, std::uint64_t id) {
  return {table::network, {project}, {id}};
}

}  // namespace

BOOST_FIXTURE_TEST_SUITE(network_jobs, simulated_member)

BOOST_AUTO_TEST_CASE(network_that_was_removed_from_the_host_is_created_again) {
  want_network();
  time.pass(seconds(10));
  BOOST_TEST(kernel.builds == 1U);
  BOOST_TEST(!owes(log.state, {1}));
  kernel.missing = "it was gone";
  time.pass(seconds(3));
  BOOST_TEST(kernel.builds == 2U);
  const auto all = log.state.all<warning>();
  BOOST_REQUIRE(all.size() == 1U);
  BOOST_TEST(all[0].type == warning_type::network_repaired);
  BOOST_TEST(all[0].message == "it was gone; it was restored");
  BOOST_CHECK(all[0].status == warning_status::resolved);
}

BOOST_AUTO_TEST_CASE(firewall_warning_is_raised_and_resolved_when_the_firewall_stops_blocking) {
  kernel.blocked = "it drops";
  want_network();
  time.pass(seconds(1));
  BOOST_TEST(open_warnings() == std::string(warning_type::network_traffic_dropped) + ": it drops");
  kernel.blocked = "";
  time.pass(seconds(4));
  BOOST_TEST(open_warnings() == "");
}

BOOST_AUTO_TEST_CASE(no_network_is_created_after_a_reboot_until_a_quorum_is_reached) {
  want_network();
  time.pass(seconds(1));
  stop();
  kernel.missing = "it was gone";
  has_quorum = false;
  start();
  time.pass(seconds(10));
  BOOST_TEST(kernel.builds == 1U);
  has_quorum = true;
  time.pass(seconds(1));
  BOOST_TEST(kernel.builds == 2U);
  BOOST_TEST(log.state.all<warning>().empty());
}

BOOST_AUTO_TEST_CASE(a_failing_network_is_reported_and_retried_with_back_off) {
  kernel.failure = "no program";
  want_network();
  time.pass(seconds(60));
  BOOST_TEST(open_warnings() == "Network unavailable: no program");
  BOOST_TEST(kernel.runs >= 4U);
  BOOST_TEST(kernel.runs <= 7U);
  kernel.failure = "";
  time.pass(seconds(25));
  BOOST_TEST(open_warnings() == "");
}

BOOST_AUTO_TEST_CASE(deleted_network_is_removed_before_a_new_one_of_the_same_name_is_created) {
  const auto first = want_network();
  time.pass(seconds(1));
  BOOST_REQUIRE(log.apply(erase_object{first, {}}).done);
  want_network();
  time.pass(seconds(4));
  BOOST_TEST(kernel.removed.size() == 1U);
  BOOST_TEST(kernel.builds == 2U);
  BOOST_TEST(kernel.missing == "");
  BOOST_TEST(!owes(log.state, {1}));
}

BOOST_AUTO_TEST_CASE(a_removed_member_tears_its_networks_down) {
  want_network();
  time.pass(seconds(1));
  is_removed = true;
  time.pass(seconds(4));
  BOOST_TEST(kernel.removed.size() == 1U);
}

BOOST_AUTO_TEST_CASE(project_with_many_network_jobs_does_not_delay_another_project) {
  job_queue queue;
  for (std::uint64_t id = 1; id <= 40; ++id) queue.request(network_of(100, id), {}, 1);
  BOOST_TEST(queue.start_due().size() == job_queue::project_workers_max);
  queue.request(network_of(200, 41), {}, 2);
  const auto started = queue.start_due();
  BOOST_REQUIRE(started.size() == 1U);
  BOOST_CHECK(started[0].first == network_of(200, 41));
  const auto answered = queue.finish(network_of(200, 41), {.is_reported = true});
  BOOST_CHECK((answered == std::vector<std::pair<job_queue::waiter_id, bool>>{{2, true}}));
}

BOOST_AUTO_TEST_CASE(reconcile_request_is_not_answered_by_a_job_that_started_before_the_request) {
  job_queue queue;
  queue.request(network_of(0, 1), {});
  BOOST_TEST(queue.start_due().size() == 1U);
  queue.request(network_of(0, 1), {}, 7);
  BOOST_TEST(queue.start_due().empty());
  BOOST_TEST(queue.finish(network_of(0, 1), {}).empty());
  BOOST_TEST(queue.start_due().size() == 1U);
  BOOST_TEST(queue.finish(network_of(0, 1), {}).size() == 1U);
}

BOOST_AUTO_TEST_CASE(tunnel_failures_during_an_outage_are_not_reported_when_the_member_returns) {
  const auto at = [](int s) {
    return networks::tunnel_results::time_point{std::chrono::seconds(s)};
  };
  const member_id peer{2};
  networks::tunnel_results results;
  results.set_online({peer}, at(0));
  results.record(peer, at(10), "failed before the outage was detected");
  results.set_online({}, at(20));
  results.set_online({peer}, at(30));
  results.record(peer, at(19), "failed during the outage");
  results.record(peer, at(31), "failed while the member set up its routes");
  BOOST_TEST(results.problems().empty());
  results.record(peer, at(40), "blocked");
  BOOST_TEST(results.problems().at(peer) == "blocked");
}

BOOST_AUTO_TEST_CASE(occasional_passes_start_at_once_and_a_storm_is_delayed_by_at_most_half_a_second) {
  using namespace std::chrono_literals;
  networks::reconcile_budget budget;
  auto now = networks::reconcile_budget::clock::time_point{} + 1h;
  for (int pass = 0; pass < 1000; ++pass) budget.spend(10ms, now += 1s);
  BOOST_TEST((budget.delay(now) == 0s));
  for (int pass = 0; pass < 1000; ++pass) budget.spend(10ms, now += 10ms);
  BOOST_TEST((budget.delay(now) == 500ms));
  BOOST_TEST((budget.delay(now + 500ms) == 0s));
}

BOOST_AUTO_TEST_SUITE_END()
