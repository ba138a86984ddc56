#include "tools/status/problem_lines.hpp"

#include "tools/status/screen.hpp"

#include <algorithm>

namespace muster::tools {

namespace {

std::vector<json_object> listed_objects(const json_object& of, const char* field) {
  return of.objects(field).value_or(std::vector<json_object>{});
}

/// A leader that runs an earlier release sends warnings, but no problems.
std::string all_warnings(const json_object& overview) {
  std::string text;
  for (const auto& w : listed_objects(overview, "warnings"))
    text += "  " +
            one_line(w.text("severity") + "  " + w.text("type") + ", " + w.text("location") + " " +
                     w.text("entity_url") + ": " + w.text("last_message")) +
            (w.text("status") == "acknowledged" ? " (acknowledged)\n" : "\n");
  return text;
}

}  // namespace

std::vector<std::string> next_steps(const json_object& overview) {
  constexpr std::size_t problems_per_kind_max = 3;
  std::vector<std::string> steps;
  std::map<std::string, std::size_t> shown;
  for (const auto& p : listed_objects(overview, "problems")) {
    if (!p.flag("degrades") || ++shown[p.text("kind")] > problems_per_kind_max) continue;
    for (const auto& step : listed_objects(p, "steps"))
      if (auto line =
              step.text("text") + (step.text("command").empty() ? "" : ": " + step.text("command"));
          std::ranges::count(steps, line) == 0)
        steps.push_back(std::move(line));
  }
  return steps;
}

std::string other_problems(const json_object& overview) {
  if (!overview.has("problems")) return all_warnings(overview);
  std::string text;
  const auto all = listed_objects(overview, "problems");
  for (const auto& p : all)
    if (!p.flag("degrades"))
      text += "  " +
              one_line(p.text("severity") + "  " + p.text("title") +
                       (p.text("object").empty() ? "" : ", " + p.text("object")) + ": " +
                       p.text("cause")) +
              (p.flag("acknowledged") ? " (acknowledged)\n" : "\n");
  if (const auto more = overview.number("problems_open") - std::ssize(all); more > 0)
    text += "  and " + std::to_string(more) + " more: incus warning list\n";
  return text;
}

}  // namespace muster::tools
