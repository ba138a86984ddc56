#include "actors/problems/problem.hpp"

#include "actors/problems/member_steps.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/projects.hpp"

namespace muster::problems {

namespace {

constexpr std::size_t fingerprint_digits_shown = 12;

bool is_left_to_project(const state_view& s, const subject& is, bool needs_operator) {
  if (row_of(is.of).effect != impact::by_cause || needs_operator) return false;
  const auto in = s.by_name<project>({}, state::project_of_subject(s, is.about));
  return in && state::is_restricted(*in);
}

/// Replaces the placeholders of a kind's step. Names are not searched for placeholders.
std::string filled(std::string_view pattern, const problem& p) {
  const bool has_project = !p.project.empty() && p.project != default_project;
  const auto word = [](const std::string& name, const char* otherwise) {
    return name.empty() ? otherwise : shell_word(name);
  };
  const string_map values{{"{name}", word(p.name, "NAME")},
                          {"{member}", word(p.member, "MEMBER")},
                          {"{uuid}", word(p.warning_uuid, "UUID")},
                          {"{project}", has_project ? " --project " + shell_word(p.project) : ""}};
  std::string text;
  for (auto at = pattern.find('{'); at != std::string_view::npos; at = pattern.find('{')) {
    const auto end = pattern.find('}', at) + 1;
    text.append(pattern.substr(0, at)).append(values.at(std::string(pattern.substr(at, end - at))));
    pattern.remove_prefix(end);
  }
  return text.append(pattern);
}

void set_steps(const state_view& s, problem& p) {
  const auto& row = row_of(p.is.of);
  p.steps.clear();
  if (!row.step.empty()) p.steps.push_back({filled(row.step, p), filled(row.command, p)});
  add_member_steps(s, p);
}

}  // namespace

problem make_problem(const state_view& s, const subject& is, std::string cause,
                     bool needs_operator) {
  const auto& row = row_of(is.of);
  problem p{is, std::string(row.title)};
  if (const auto on = s.row<member>({}, {is.location.value})) {
    p.member = on->name;
    p.entity_url = state::path_of(s, *on);
  }
  if (const auto about = is.about.id ? s.get(is.about) : nullptr) {
    p.name = name_of(*about);
    p.entity_url = state::path_of(s, *about);
    if (const auto* gone = std::get_if<removed_member>(about.get())) p.name = gone->name;
    if (is.about.where == table::volume &&
        (is.of == kind::volume_promotion_awaited || is.of == kind::files_set_back))
      p.name = state::pool_name(s, std::get<volume>(*about)) + "/" + p.name;
    if (is.about.where == table::image) p.name = p.name.substr(0, fingerprint_digits_shown);
  }
  p.project = state::project_of_subject(s, is.about);
  p.cause = std::move(cause);
  p.is_for_project = is_left_to_project(s, is, needs_operator);
  p.degrades = row.effect != impact::advisory && !p.is_for_project;
  p.action = row.action;
  set_steps(s, p);
  return p;
}

subject subject_of(const warning& w) { return {kind_of_warning(w.type).id, w.location, w.about}; }

void attach_warning(problem& p, const warning& w) {
  p.since_ms = w.reopened_ms != 0 ? w.reopened_ms : w.head.created_ms;
  p.warning_uuid = w.uuid;
  p.is_acknowledged = w.status == warning_status::acknowledged;
  p.degrades = p.degrades && w.status == warning_status::fresh;
}

problem problem_of(const state_view& s, const warning& w) {
  auto p = make_problem(s, subject_of(w), w.message, w.needs_operator);
  if (p.is.of == kind::other) p.title = w.type;
  p.weight = w.weight;
  attach_warning(p, w);
  set_steps(s, p);
  return p;
}

bool concerns_operator(const state_view& s, const warning& w) {
  const auto is = subject_of(w);
  return row_of(is.of).effect != impact::advisory && !is_left_to_project(s, is, w.needs_operator);
}

std::string object_of(const problem& p) {
  if (p.name.empty() || (p.is.about.where == table::member && p.name == p.member)) return p.member;
  if (p.is.about.where == table::member)
    return p.name + (p.member.empty() ? "" : ", as seen by " + p.member);
  if (p.is.about.where == table::project) return "project " + p.name;
  const char* const noun = p.is.about.where == table::storage_pool ? "pool "
                           : p.is.about.where == table::network    ? "network "
                           : p.is.about.where == table::image      ? "image "
                                                                   : "";
  const bool has_project = !p.project.empty() && p.project != default_project;
  return noun + p.name + (has_project ? " in project " + p.project : "") +
         (p.member.empty() ? "" : " on " + p.member);
}

std::string summary_of(const problem& p) {
  // The cause of a surveyed problem names its pool or vault.
  const auto object =
      p.is_surveyed && p.is.about.where != table::instance ? p.member : object_of(p);
  return (object.empty() ? "" : object + ": ") + (p.is_surveyed ? "" : p.title + ": ") + p.cause;
}

}  // namespace muster::problems
