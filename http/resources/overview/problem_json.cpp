#include "http/resources/overview/problem_json.hpp"

#include "actors/problems/problem_list.hpp"
#include "http/resources/overview/member_report.hpp"
#include "http/resources/resources.hpp"

namespace muster::http {

namespace {

const char* fixer_of(const problems::problem& p) {
  return p.is_for_project ? "project" : "operator";
}

/// Returns an id that a problem keeps from its first survey until its end.
std::string problem_id(const problems::problem& p) {
  const auto& row = problems::row_of(p.is.of);
  if (row.origin != problems::source::surveyed && !p.warning_uuid.empty()) return p.warning_uuid;
  return std::string(row.name) + "-" + std::to_string(p.is.location.value) + "-" +
         std::to_string(p.is.about.id.value);
}

void write_problem(json_writer& w, const problems::problem& p) {
  constexpr const char* severities[]{"low", "moderate", "high"};
  w.begin_object().field("id", problem_id(p)).field("kind", problems::row_of(p.is.of).name);
  w.field("title", p.title)
      .field("object", problems::object_of(p))
      .field("entity_url", p.entity_url);
  w.field("project", p.project).field("member", p.member).field("cause", p.cause);
  w.field("since", render::time_or_zero(p.since_ms)).field("fixer", fixer_of(p));
  w.field("degrades", p.degrades)
      .field("acknowledged", p.is_acknowledged)
      .field("warning", p.warning_uuid);
  w.field("severity", severities[static_cast<std::size_t>(p.weight)]).field("action", p.action);
  w.key("steps").begin_array();
  for (const auto& one : p.steps)
    w.begin_object().field("text", one.text).field("command", one.command).end_object();
  w.end_array().end_object();
}

}  // namespace

void write_problems(json_writer& w, const std::vector<problems::problem>& all) {
  w.field("problems_open", std::uint64_t{all.size()}).key("problems").begin_array();
  std::set<problems::kind> listed;
  for (std::size_t n = 0; n < all.size(); ++n)
    if (listed.insert(all[n].is.of).second || n < overview_items_max) write_problem(w, all[n]);
  w.end_array();
}

void write_problem_metrics(metric_page& page, const state_view& s, bool has_quorum,
                           const std::string& only_project) {
  auto all = problems::stored_problems(s);
  if (!has_quorum) all.push_back(problems::make_problem(s, {problems::kind::no_quorum}, ""));
  if (!only_project.empty())
    std::erase_if(all, [&](const auto& p) { return p.project != only_project; });
  std::map<std::array<std::string, 3>, std::uint64_t> counts;
  std::uint64_t degrading = 0;
  for (const auto& p : all) {
    ++counts[{std::string(problems::row_of(p.is.of).name), fixer_of(p),
              p.degrades ? "true" : "false"}];
    degrading += p.degrades ? 1 : 0;
  }
  page.begin(
      {"muster_problems", gauge, "Number of open problems of a kind; absent if there is none."});
  for (const auto& [labels, count] : counts)
    page.line({{"degrades", labels[2]}, {"fixer", labels[1]}, {"kind", labels[0]}}, count);
  page.begin({"muster_problems_degrading", gauge,
              "Number of problems that make the cluster degraded."})
      .line({}, degrading);
}

}  // namespace muster::http
