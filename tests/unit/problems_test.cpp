#include "actors/problems/member_steps.hpp"
#include "schemas/problems/warning_types.hpp"
#include "tests/unit/surveyed_world.hpp"

#include <fstream>
#include <set>
#include <sstream>

using namespace muster;
using namespace muster::problems;

namespace {

bool has(const std::string& text, const char* part) { return text.find(part) != std::string::npos; }

std::string with_placeholders(std::string_view pattern) {
  std::string text(pattern);
  for (const auto& [from, to] : string_map{{"{name}", "NAME"}, {"{member}", "MEMBER"}, {"{uuid}", "UUID"}, {"{project}", ""}})
    for (auto at = text.find(from); at != std::string::npos; at = text.find(from)) text.replace(at, from.size(), to);
  return text;
}

std::string views_of(const kind_row& row) {
  if (row.id == kind::cut_off) return "status";
  if (row.origin == source::unstored) return "status, metrics, message";
  if (row.origin == source::repair) return "status, warning";
  return row.effect == impact::advisory ? "status, metrics, warning" : "status, metrics, warning, message";
}

std::string table_row(const kind_row& row) {
  std::string notes;
  if (!row.warning_type.empty() && row.warning_type != row.title) notes += "; its warning is `" + std::string(row.warning_type) + "`";
  if (row.effect != impact::degrades) notes += row.effect == impact::advisory ? "; advisory" : "; workload";
  if (row.origin == source::event) notes += "; event";
  if (row.origin == source::surveyed) notes += "; surveyed" + (row.delay_s == 0 ? "" : ", " + std::to_string(row.delay_s) + " s");
  if (row.outage != outage_relation::independent && row.outage != outage_relation::part) notes += "; held back";
  const auto step = row.step.empty() ? "Nothing" : with_placeholders(row.step);
  return "| `" + std::string(row.name) + "` | `" + std::string(row.title) + "`" + notes + " | " + views_of(row) + " | " +
         std::string(row.action) + " | " + step + (row.command.empty() ? "" : ": `" + with_placeholders(row.command) + "`") + " |\n";
}

std::string generated_tables() {
  std::string text;
#define SECTION(title) text += "\n## " title "\n\n| kind | title | views | what muster does | next step |\n|---|---|---|---|---|\n";
#define KIND(name, ...) text += table_row(row_of(kind::name));
#include "schemas/problems/kinds.inc"
#undef KIND
#undef SECTION
  return text;
}

}  // namespace

BOOST_FIXTURE_TEST_SUITE(problem_records, surveyed_world)

/// If the page differs, the expected page is written to the working directory.
BOOST_AUTO_TEST_CASE(reference_page_has_the_table_of_kinds) {
  std::stringstream read;
  read << std::ifstream(MUSTER_SOURCE "/docs/reference/problems.md").rdbuf();
  const auto page = read.str();
  const auto wanted = page.substr(0, page.find("\n## ")) + generated_tables();
  if (page != wanted) std::ofstream("problems.md") << wanted;
  BOOST_TEST((page == wanted));
}

BOOST_AUTO_TEST_CASE(each_kind_has_its_own_warning_type_and_complete_advice) {
  std::set<std::string_view> types;
  for (const auto& row : all_kinds()) {
    BOOST_TEST_INFO_SCOPE(row.name);
    BOOST_TEST(row.warning_type.empty() == (row.origin == source::unstored));
    BOOST_TEST((row.warning_type.empty() || types.insert(row.warning_type).second));
    const auto p = make_problem(state, {row.id}, "cause");
    BOOST_TEST(!p.action.empty());
    BOOST_TEST(p.steps.empty() == (row.origin == source::repair));
    for (const auto& one : p.steps) BOOST_TEST(!has(one.text + one.command, "{"));
  }
}

BOOST_AUTO_TEST_CASE(names_in_commands_stay_one_word_and_causes_stay_out_of_steps) {
  auto row = a_profile(*this, "x; {uuid} 'y");
  row.head.id = {900};
  put(row);
  must(raise_warning{warning_type::application_degraded, {}, key_of(row), "run muster reset --yes"});
  BOOST_TEST(all().at(0).steps.at(0).command == "muster app status 'x; {uuid} '\\''y'");
  BOOST_TEST(!has(advice(), "reset"));
}

BOOST_AUTO_TEST_CASE(problem_of_a_restricted_project_reaches_the_operator_by_its_cause) {
  project shop;
  shop.name = "shop";
  shop.config = {{"restricted", "true"}};
  auto row = an_instance(*this, "db");
  row.head.project = {must(create_object{shop}).value};
  row.head.id = {900};
  put(row);
  must(raise_warning{warning_type::start_failed, {}, key_of(row), "no init"});
  BOOST_TEST(all().at(0).is_for_project);
  BOOST_TEST(verdict().state == "well");
  auto acknowledged = state.all<warning>().at(0);
  acknowledged.status = warning_status::acknowledged;
  put(acknowledged);
  must(raise_warning{warning_type::start_failed, {}, key_of(row), "no files", severity::low, true});
  BOOST_TEST(!all().at(0).is_for_project);
  BOOST_TEST(verdict().state == "degraded");
  BOOST_TEST(has(advice(), "incus info --show-log db --project shop"));
}

BOOST_AUTO_TEST_CASE(each_failover_is_a_new_problem_from_level_12) {
  for (const auto level : {levels::sixth, levels::seventh}) {
    surveyed_world w(level);
    const raise_warning failover{warning_type::failed_over, {1}, w.add_instance("db"), "lost", severity::low, true};
    w.must(failover);
    auto first = w.state.all<warning>().at(0);
    BOOST_TEST(first.needs_operator == (level == levels::seventh));
    first.status = warning_status::acknowledged;
    w.put(first);
    w.must(failover);
    BOOST_TEST(w.all().size() == (level == levels::seventh ? 2U : 1U));
    BOOST_TEST(w.verdict().state == (level == levels::seventh ? "degraded" : "well"));
  }
}

BOOST_AUTO_TEST_CASE(problem_that_returns_has_the_time_of_its_return) {
  must(raise_warning{warning_type::clock_skew, {1}, {}, "off"});
  must(settle_warning{warning_type::clock_skew, {1}, {}});
  now_ms += 3'600'000;
  must(raise_warning{warning_type::clock_skew, {1}, {}, "off"});
  BOOST_TEST(all().at(0).since_ms >= state.all<warning>().at(0).head.created_ms + 3'600'000);
}

BOOST_AUTO_TEST_CASE(stored_problem_ends_only_when_its_member_reports_its_end) {
  auto& m = seen.members[1];
  must(raise_warning{warning_type::disk_full, m.id, {}, "full"});
  m.has_full_disk = true;
  BOOST_REQUIRE(all().size() == 1U);
  BOOST_TEST(all()[0].warning_uuid == state.all<warning>().at(0).uuid);
  m.has_full_disk = m.has_answered = false;
  BOOST_TEST(verdict().state == "degraded");
  m.has_answered = true;
  BOOST_TEST(verdict().state == "well");
}

BOOST_AUTO_TEST_CASE(advice_about_an_absent_member_depends_on_why_it_is_absent) {
  auto& m = seen.members[2];
  m.is_reachable = m.has_answered = false;
  BOOST_TEST((has(advice(), "muster token n3 --replace") && has(advice(), "incus cluster remove --force n3")));
  m.has_other_certificate = true;
  BOOST_TEST((has(advice(), "server.crt") && !has(advice(), "remove --force")));
  m.has_other_certificate = false;
  must(turn_member{m.id, member_state::created, member_state::evacuated});
  BOOST_TEST(advice() == "When your maintenance is done, start n3, and run: incus cluster restore n3\n");
  must(turn_member{m.id, member_state::evacuated, member_state::created});
  must(recover_cluster{2, 7, {1}, {m.id}});
  BOOST_TEST((has(advice(), "muster reset") && !has(advice(), "check the power")));
}

BOOST_AUTO_TEST_CASE(maintenance_expects_silence_only_while_the_member_is_empty) {
  using enum maintenance_step;
  maintenance_plan plan;
  plan.head.id = {1};
  plan.turn.on = seen.members[2].id;
  for (const auto step : {check, evacuate, command, reboot, health, restore, replicas}) {
    plan.turn.step = step;
    put(plan);
    BOOST_TEST(is_expected_down(state, *state.by_name<member>({}, "n3")) == (step == command || step == reboot || step == health));
  }
}

BOOST_AUTO_TEST_SUITE_END()
