#include "actors/state/commands/notifications.hpp"

#include "actors/state/cluster/kept_events.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"

namespace muster::state {

namespace {

std::string target_address(const string_map& config, const std::string& name) {
  const auto address = value_in(config, "logging." + name + ".target.address");
  return address.empty() && name == "loki" ? value_in(config, "loki.api.url") : address;
}

}  // namespace

std::set<std::string> logging_target_names(const string_map& config) {
  const std::string prefix = "logging.";
  std::set<std::string> names;
  for (auto at = config.lower_bound(prefix); at != config.end() && at->first.starts_with(prefix);
       ++at)
    names.insert(
        at->first.substr(prefix.size(), at->first.find('.', prefix.size()) - prefix.size()));
  if (const auto at = config.lower_bound("loki.");
      at != config.end() && at->first.starts_with("loki."))
    names.insert("loki");
  return names;
}

void update_delivery_cursors(transaction& tx, const string_map& before, const string_map& config) {
  auto added = logging_target_names(config);
  auto removed = tx.all<delivery_cursor>();
  std::erase_if(removed, [&](const auto& cursor) { return added.erase(cursor.name) != 0; });
  for (auto& cursor : removed) {
    const auto address = target_address(before, cursor.name);
    const auto renamed = std::ranges::find_if(
        added, [&](const std::string& name) { return target_address(config, name) == address; });
    if (renamed != added.end() && !address.empty() &&
        supports(tx.level(), feature::problem_records)) {
      cursor.name = added.extract(renamed).value();
      tx.put(cursor);
      continue;
    }
    forget_warnings(tx, std::nullopt, key_of(cursor));
    tx.erase(key_of(cursor));
  }
  for (const auto& name : added) {
    delivery_cursor cursor{{}, name, kept_in(tx).last};
    cursor.head.id = tx.next_object();
    tx.add(std::move(cursor));
  }
}

void rename_project_in_targets(transaction& tx, std::string_view old_name,
                               const std::string& name) {
  auto row = tx.only<server_config>();
  if (!row || !supports(tx.level(), feature::problem_records)) return;
  for (const auto& target : logging_target_names(row->config)) {
    const auto key = "logging." + target + ".lifecycle.projects";
    const auto projects = units::words(value_in(row->config, key));
    if (std::ranges::count(projects, old_name) == 0) continue;
    std::string list;
    for (const auto& one : projects)
      list += (list.empty() ? "" : ",") + (one == old_name ? name : one);
    row->config[key] = list;
    tx.put(*row);
  }
}

outcome handle(transaction& tx, const requestor& who, const announce_problem& b) {
  if (table_of(b.value) != table::open_problem)
    return refuse(errc::bad_request, "The command contains no problem");
  auto problem = std::get<open_problem>(b.value);
  if (tx.find(table::open_problem, {}, problem.name).value_or(object_id{}) != problem.head.id)
    return refuse(errc::changed, "Another leader has already made this announcement");
  if (!supports(tx.level(), feature::problem_records)) {
    problem.kind.clear();
    problem.is_silent = false;
  }
  event e;
  if (problem.head.id) {
    e.action = problem_resolved;
    tx.erase(key_of(problem));
  } else {
    e.action = problem_opened;
    problem.head.id = tx.next_object();
    tx.add(problem);
  }
  e.source = "/1.0/warnings";
  e.context = {{"id", std::to_string(problem.head.id.value)},
               {"subject", problem.subject},
               {"text", b.text}};
  if (!problem.kind.empty()) e.context["kind"] = problem.kind;
  e.who = who;
  if (!problem.is_silent) tx.emit(std::move(e));
  return done(problem.head.id);
}

}  // namespace muster::state
