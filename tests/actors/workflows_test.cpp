#include "actors/replicas/calls.hpp"
#include "actors/replicas/outgoing_syncs.hpp"
#include "actors/vaults/restore_plan.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/members/evacuation.hpp"
#include "actors/workflows/members/restoration.hpp"
#include "actors/workflows/revisions/revisions.hpp"
#include "actors/workflows/rollouts/rollout.hpp"
#include "actors/state/transaction.hpp"
#include "schemas/application_replicas.hpp"
#include "tests/actors/fake_cluster.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::fakes;

BOOST_FIXTURE_TEST_SUITE(workflows_with_fakes, three_members)

BOOST_AUTO_TEST_CASE(instance_that_is_created_for_another_member_runs_only_there) {
  const auto i = launch("web", n2);
  BOOST_TEST(runs_on(i) == "n2");
  BOOST_CHECK(i.status == instance_status::running);
  BOOST_TEST(n1.driver->content.empty());
}

BOOST_AUTO_TEST_CASE(failed_creation_leaves_no_record_and_removes_the_files) {
  n1.driver->create_ends = fail(errc::refused, "No space left on device");
  node::operations::handle operation(n1.server.ops(), "none");
  const auto made = workflows::create_instance(n1.ctx, by, planned("web"), true, {}, operation);
  BOOST_REQUIRE(!made);
  BOOST_TEST(made.error().detail.ends_with("No space left on device"));
  BOOST_TEST(!find("web"));
  BOOST_TEST(n1.driver->done.back().starts_with("remove "));
}

BOOST_AUTO_TEST_CASE(call_returns_the_error_code_and_text_of_the_other_member) {
  const auto answer = n1.peers.call(by, row_of(n2), workflows::calls::check_arrival{{{1}, {4711}}});
  BOOST_REQUIRE(!answer);
  BOOST_CHECK((answer.error() == failure{errc::not_found, "Instance not found"}));
}

BOOST_AUTO_TEST_CASE(moved_instance_runs_on_the_target_with_its_files) {
  const auto i = launch("web", n1);
  const auto files = n1.driver->content.at(i.head.id);
  BOOST_REQUIRE(workflows::relocate_or_stay(n1.ctx, by, i, row_of(n2)).ok());
  BOOST_TEST(runs_on(i) == "n2");
  BOOST_TEST(n2.driver->content.at(i.head.id) == files);
  BOOST_TEST(find("web")->owner.value == 2U);
  BOOST_TEST(find("web")->generation == i.generation + 1);
  BOOST_TEST(n1.driver->done.back().starts_with("leave "));
}

BOOST_AUTO_TEST_CASE(instance_keeps_running_on_its_member_if_the_target_refuses_the_files) {
  const auto i = launch("web", n1);
  n2.driver->receive_ends = fail(errc::unavailable, "the pool is full");
  const auto moved = workflows::relocate_or_stay(n1.ctx, by, i, row_of(n2));
  BOOST_REQUIRE(!moved);
  BOOST_TEST(moved.error().detail.find("the pool is full") != std::string::npos);
  BOOST_TEST(runs_on(i) == "n1");
  BOOST_TEST(find("web")->owner.value == 1U);
}

BOOST_AUTO_TEST_CASE(evacuation_moves_instances_to_online_members_and_restore_brings_them_back) {
  const auto i = launch("web", n2);
  log.online.erase({3});
  BOOST_TEST(error_of(n2, workflows::evacuate(n2.ctx, by, row_of(n2), "migrate")) == "");
  BOOST_TEST(runs_on(i) == "n1");
  BOOST_TEST(error_of(n2, workflows::restore(n2.ctx, by, row_of(n2), false)) == "");
  BOOST_TEST(runs_on(i) == "n2");
  BOOST_TEST(find("web")->generation == i.generation + 2);
}

BOOST_AUTO_TEST_CASE(replica_member_refuses_a_sync_from_a_former_owner) {
  const auto i = launch("web", n1);
  BOOST_REQUIRE(workflows::relocate_or_stay(n1.ctx, by, i, row_of(n2)).ok());
  const auto sync = n1.peers.begin_upload(by, row_of(n3), replicas::calls::receive_sync{rpc::ref_of(i), "default"}, {});
  const auto taken = sync->write({});
  BOOST_REQUIRE(!taken);
  BOOST_CHECK((taken.error() == failure{errc::conflict, "The instance belongs to another member now"}));
}

BOOST_AUTO_TEST_CASE(owner_refuses_to_open_a_replica_over_its_own_instance) {
  const auto i = launch("web", n2);
  const auto opened = n1.peers.call(by, row_of(n2), replicas::calls::open_replica{rpc::ref_of(i), 1});
  BOOST_REQUIRE(!opened);
  BOOST_CHECK(opened.error().code == errc::conflict);
}

BOOST_AUTO_TEST_CASE(member_refuses_to_open_a_replica_for_an_earlier_generation) {
  const auto i = launch("web", n1);
  BOOST_REQUIRE(workflows::relocate_or_stay(n1.ctx, by, i, row_of(n2)).ok());
  const auto opened = n1.peers.call(by, row_of(n3), replicas::calls::open_replica{rpc::ref_of(i), 1, i.generation});
  BOOST_REQUIRE(!opened);
  BOOST_CHECK((opened.error() == failure{errc::conflict, "the instance has already failed over or was moved"}));
}

BOOST_AUTO_TEST_CASE(member_without_a_replica_describes_none) {
  const auto i = launch("web", n1);
  const auto description = n1.peers.call(by, row_of(n3), replicas::calls::describe_replica{rpc::ref_of(i)});
  BOOST_REQUIRE(description.ok());
  BOOST_TEST(!description->is_complete);
  BOOST_TEST(description->supports_mirrors);
}

BOOST_AUTO_TEST_CASE(member_whose_pool_is_not_mounted_does_not_claim_to_lack_the_replica) {
  const auto i = launch("web", n1);
  n3.driver->pool_status = fail(errc::unavailable, "The pool is not mounted");
  const auto description = n1.peers.call(by, row_of(n3), replicas::calls::describe_replica{rpc::ref_of(i)});
  BOOST_REQUIRE(!description);
  BOOST_TEST(description.error().detail == "The pool is not mounted");
}

BOOST_AUTO_TEST_CASE(sync_is_refused_for_an_instance_without_replica_members) {
  const auto synced = replicas::sync_now(n1.ctx, key_of(launch("web", n1)), std::nullopt);
  BOOST_REQUIRE(!synced);
  BOOST_CHECK(synced.error().code == errc::bad_request);
}

BOOST_AUTO_TEST_CASE(rollout_creates_the_replicas_of_an_application_on_different_members) {
  auto application = a_profile(log.w, "web");
  application.config = {{"application.replicas", "2"}, {"application.image", "base"}};
  image base;
  base.head.id = {4711};
  base.head.project = application.head.project;
  base.fingerprint = "base";
  base.locations = {{1}, {2}, {3}};
  state::transaction tx(log.w.state);
  tx.begin({++log.w.index}, log.w.now_ms);
  tx.put(base);
  log.w.state.write(tx.changes(), {log.w.index});
  BOOST_REQUIRE(log.write(create_object{application}).ok());
  application = *log.view()->by_name<profile>(application.head.project, "web");

  std::function<status()> step;
  workflows::rollout rollout(n1.ctx, [&](auto work) { step = std::move(work); });
  for (int pass = 0; pass < 10; ++pass) {
    rollout.reconcile(application, *workflows::settings_of(application));
    if (!step) continue;
    const auto done = std::exchange(step, {})();
    BOOST_REQUIRE_MESSAGE(done.ok(), (done ? "" : done.error().detail));
    rollout.finish_step(done);
  }
  std::multiset<std::string> members;
  for (const auto& replica : replicas_of(*log.view(), application)) members.insert(runs_on(replica));
  BOOST_REQUIRE(members.size() == 2U);
  BOOST_TEST(members.begin()->size() == 2U);
  BOOST_TEST(*members.begin() != *members.rbegin());
}

BOOST_AUTO_TEST_CASE(vault_restore_refuses_a_name_in_use_and_plans_a_copy_under_another_name) {
  const auto original = launch("web", n2);
  auto saved = workflows::record_to_save(*log.view(), key_of(original), n2.server.data_dir()).value_or(workflows::saved_record{});
  saved = workflows::read_saved_record(workflows::text_of(saved)).value();
  const auto refused = workflows::plan_restore(n1.ctx, by, {}, {}, saved);
  BOOST_REQUIRE(!refused.ok());
  BOOST_CHECK(refused.error().code == errc::conflict);

  storage_pool pool;
  pool.name = "default";
  pool.driver = "dir";
  for (const auto id : log.online) pool.across.parts[id];
  BOOST_REQUIRE(log.write(create_object{pool}).ok());
  const auto plan = workflows::plan_restore(n1.ctx, by, {}, {.name = "copy"}, saved);
  BOOST_REQUIRE_MESSAGE(plan.ok(), (plan ? "" : plan.error().detail));
  const auto copy = plan->next.value_or(instance{});
  BOOST_TEST(copy.name == "copy");
  BOOST_TEST(copy.uuid != original.uuid);
  BOOST_CHECK(copy.owner == n1.server.self());
  BOOST_TEST(!find("copy").has_value());
}

BOOST_AUTO_TEST_SUITE_END()
