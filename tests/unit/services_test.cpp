#include "actors/acme/acme_settings.hpp"
#include "actors/link/tls/tls_identity.hpp"
#include "actors/notifications/problem_tracker.hpp"
#include "actors/state/restrictions/grants.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "tests/unit/network_world.hpp"
#include "schemas/problems/warning_types.hpp"

using namespace muster;

namespace {

struct problem_world : net_world {
  /// Runs the tracker for some seconds, and returns one line for each announcement.
  std::string run_for(int seconds) {
    std::string lines;
    for (; seconds > 0; --seconds)
      for (const auto& one : tracker.due(state, {member_id{1}}, now += std::chrono::seconds(1))) {
        must(one);
        lines += events.at(0).action + " " + events.at(0).context.at("subject") + "\n";
        BOOST_TEST(!apply(one).done);  // as from a second leader
      }
    return lines;
  }
  row_key warn(const char* type, const std::string& name) {
    const row_key key{table::instance, common, must(create_object{an_instance(*this, name)})};
    must(raise_warning{type, {}, key, "text"});
    return key;
  }
  void set_offline(bool is_offline) {
    note_health health;
    health.changes.emplace_back().about = {1};
    health.changes.back().is_offline = is_offline;
    must(health);
  }

  notifications::problem_tracker tracker;
  notifications::problem_tracker::clock::time_point now;
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(warnings_of_one_type_form_one_problem_across_leaders, problem_world) {
  const auto first = warn("Broken", "a");
  BOOST_TEST(run_for(5) == "");
  const auto second = warn("Broken", "b");
  BOOST_TEST(run_for(20) == "problem-opened Broken: 2 warnings\n");
  tracker = {};
  must(settle_warning{"Broken", {}, first});
  BOOST_TEST(run_for(60) == "");
  must(settle_warning{"Broken", {}, second});
  BOOST_TEST(run_for(20) == "problem-resolved Broken: 2 warnings\n");
}

BOOST_FIXTURE_TEST_CASE(outage_holds_back_only_its_own_consequences, problem_world) {
  set_offline(true);
  warn(warning_type::failover_impossible, "a");
  BOOST_TEST(run_for(300) == "problem-opened Cluster member \"n1\" is down\n");
  warn("Broken", "b");
  BOOST_TEST(run_for(20) == "problem-opened Broken: instance \"b\"\n");
  set_offline(false);
  BOOST_TEST(run_for(100) == "problem-resolved Cluster member \"n1\" is down\n");
  BOOST_TEST(run_for(100) == "problem-opened Instance cannot fail over: instance \"a\"\n");
}

BOOST_FIXTURE_TEST_CASE(long_outage_does_not_hide_a_late_replica, problem_world) {
  set_offline(true);
  warn(warning_type::replica_late, "a");
  BOOST_TEST(run_for(590) == "problem-opened Cluster member \"n1\" is down\n");
  BOOST_TEST(run_for(30) == "problem-opened Replica is late: instance \"a\"\n");
}

BOOST_FIXTURE_TEST_CASE(warning_that_returns_while_its_group_is_open_is_announced, problem_world) {
  const auto first = warn("Broken", "a");
  warn("Broken", "b");
  run_for(20);
  must(settle_warning{"Broken", {}, first});
  run_for(20);
  must(raise_warning{"Broken", {}, first, "again"});
  BOOST_TEST(run_for(20) == "problem-opened Broken: instance \"a\"\n");
}

BOOST_FIXTURE_TEST_CASE(planned_outage_says_so_and_hides_no_later_fault, problem_world) {
  must(turn_member{{1}, member_state::created, member_state::evacuated});
  set_offline(true);
  BOOST_TEST(run_for(300) == "problem-opened Cluster member \"n1\" is down after its evacuation\n");
  must(raise_warning{warning_type::failover_impossible, {}, {}, "text"});
  BOOST_TEST(run_for(20) == "problem-opened Instance cannot fail over\n");
}

BOOST_FIXTURE_TEST_CASE(long_healing_threshold_does_not_delay_the_message, problem_world) {
  must(set_config{{{"cluster.healing_threshold", "900"}}, {}});
  auto row = an_instance(*this, "a");
  row.config = {{"cluster.healing", "recreate"}};
  must(create_object{row});
  set_offline(true);
  BOOST_TEST(run_for(15) ==
             "problem-opened Cluster member \"n1\" is down, 1 instance unavailable\n");
}

BOOST_FIXTURE_TEST_CASE(failover_without_a_message_about_an_outage_gets_its_own, problem_world) {
  warn(warning_type::failed_over, "a");
  BOOST_TEST(run_for(20) == "problem-opened Instance failed over: instance \"a\"\n");
  auto row = state.all<warning>().at(0);
  row.status = warning_status::acknowledged;
  must(replace_object{row, row.head.modified});
  BOOST_TEST(run_for(20) == "problem-resolved Instance failed over: instance \"a\"\n");
}

BOOST_FIXTURE_TEST_CASE(acknowledgement_does_not_resolve_a_lasting_problem, problem_world) {
  warn(warning_type::start_failed, "a");
  run_for(20);
  auto row = state.all<warning>().at(0);
  row.status = warning_status::acknowledged;
  must(replace_object{row, row.head.modified});
  BOOST_TEST(run_for(60) == "");
}

BOOST_FIXTURE_TEST_CASE(expiry_does_not_resolve_the_notice_of_the_expiry, problem_world) {
  must(raise_warning{warning_type::certificate_expiring, {}, {}, "soon"});
  run_for(20);
  must(raise_warning{warning_type::certificate_expired, {}, {}, "now"});
  must(settle_warning{warning_type::certificate_expiring, {}, {}});
  BOOST_TEST(run_for(60) == "problem-opened Cluster certificate has expired\n");
  must(erase_object{key_of(state.all<warning>().at(0)), {}});  // as a day after it was raised
  BOOST_TEST(run_for(60) == "");
}

BOOST_FIXTURE_TEST_CASE(deleting_the_warning_of_a_lasting_cause_sends_no_message, problem_world) {
  const raise_warning suspended{warning_type::failover_suspended, {}, {}, "text"};
  must(suspended);
  BOOST_TEST(run_for(20) == "problem-opened Failover is suspended\n");
  for (int round = 0; round < 2; ++round) {
    must(erase_object{key_of(state.all<warning>().at(0)), {}});
    BOOST_TEST(run_for(20) == "");
    must(suspended);
    BOOST_TEST(run_for(60) == "");
  }
  must(settle_warning{suspended.type, {}, {}});
  BOOST_TEST(run_for(20) == "problem-resolved Failover is suspended\n");
}

BOOST_FIXTURE_TEST_CASE(deleting_a_warning_right_after_its_message_sends_no_message, problem_world) {
  const raise_warning suspended{warning_type::failover_suspended, {}, {}, "text"};
  must(suspended);
  BOOST_TEST(run_for(10) == "");
  BOOST_TEST(run_for(1) == "problem-opened Failover is suspended\n");
  must(erase_object{key_of(state.all<warning>().at(0)), {}});
  BOOST_TEST(run_for(20) == "");
  must(suspended);
  BOOST_TEST(run_for(60) == "");
}

BOOST_FIXTURE_TEST_CASE(outage_is_announced_as_soon_as_its_member_has_returned, problem_world) {
  auto row = an_instance(*this, "a");
  row.config = {{"cluster.healing", "recreate"}};
  must(create_object{row});
  auto returned = *state.row<member>({}, {1});
  returned.state = member_state::returned;
  row_changes changes;
  changes.rows[key_of(returned)] = std::make_shared<const object>(returned);
  state.write(changes, {++index});
  BOOST_TEST(run_for(1) ==
             "problem-opened Cluster member \"n1\" is down, 1 instance unavailable\n");
}

BOOST_FIXTURE_TEST_CASE(paused_vault_does_not_hold_back_the_resolution_of_another_vault, problem_world) {
  const auto overdue = warn(warning_type::backup_overdue, "a");
  warn(warning_type::vault_paused, "b");
  run_for(20);
  must(settle_warning{warning_type::backup_overdue, {}, overdue});
  BOOST_TEST(run_for(20).starts_with("problem-resolved Backup to a vault is overdue"));
}

BOOST_FIXTURE_TEST_CASE(problem_that_a_tenant_repeats_sends_few_messages, problem_world) {
  std::string messages;
  for (int round = 0; round < 20; ++round) {
    must(raise_warning{warning_type::size_not_enforced, {}, {}, "no quotas"});
    messages += run_for(15);
    must(settle_warning{warning_type::size_not_enforced, {}, {}});
    messages += run_for(15);
  }
  BOOST_TEST(std::ranges::count(messages, '\n') == 4);
  must(raise_warning{warning_type::size_not_enforced, {}, {}, "no quotas"});
  BOOST_TEST(run_for(610) == "problem-opened Storage pool cannot enforce size limits\n");
}

BOOST_FIXTURE_TEST_CASE(withdrawn_acknowledgement_is_announced_while_its_group_is_open, problem_world) {
  warn(warning_type::protection_lost, "a");
  warn(warning_type::protection_lost, "b");
  run_for(20);
  std::string messages;
  for (const auto status : {warning_status::acknowledged, warning_status::fresh}) {
    auto row = state.all<warning>().at(0);
    row.status = status;
    must(replace_object{row, row.head.modified});
    messages += run_for(20);
  }
  BOOST_TEST(messages == "problem-opened Instance has lost its protection: instance \"a\"\n");
}

BOOST_FIXTURE_TEST_CASE(command_is_refused_if_its_role_was_lowered_before_the_commit, net_world) {
  requestor ann{"ann", oidc_protocol, "", principal_kind::restricted, {}, {"default"}};
  ann.role = access_role::operator_role;
  ann.grants = {must(set_role{"group:web", common, ann.role})};
  BOOST_TEST(apply(create_object{a_profile(*this, "a")}, {}, ann).done);
  must(set_role{"group:web", common, access_role::user});
  BOOST_CHECK(apply(create_object{a_profile(*this, "b")}, {}, ann).why.code == errc::forbidden);
}

BOOST_FIXTURE_TEST_CASE(asterisk_in_a_stored_certificate_is_no_wildcard, net_world) {
  certificate client;
  client.restricted = true;
  client.projects = {"*"};
  BOOST_TEST(state::roles_of_certificate(state, client).projects_with(access_role::viewer).empty());
}

BOOST_AUTO_TEST_CASE(renewal_is_due_in_the_last_third_and_failures_back_off) {
  const auto with = acme::settings::from({{"acme.domain", "a.example"}});
  acme_state state{{}, tls::make_certificate("a").certificate, "", with.purpose()};
  const auto valid = *tls::validity_of(state.certificate);
  const auto at_percent = [&](int part) {
    return static_cast<std::uint64_t>(valid.from_s * 1000 +
                                      (valid.until_s - valid.from_s) * 10 * part);
  };
  BOOST_TEST(!acme::needs_certificate(state, with, at_percent(66)));
  BOOST_TEST(acme::needs_certificate(state, with, at_percent(67)));
  state.attempted_settings = with.digest;
  state.failures = 2;
  BOOST_TEST(!acme::may_order(state, with, 239'000));
  BOOST_TEST(acme::may_order(state, with, 240'000));
  BOOST_TEST(acme::may_order(state, acme::settings::from({{"acme.domain", "b.example"}}), 1));
}
