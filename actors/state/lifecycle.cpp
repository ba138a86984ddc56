#include "actors/state/lifecycle.hpp"

#include "actors/state/rules.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/projects.hpp"
#include "schemas/spread.hpp"

namespace muster::state {

namespace {

/// Without what follows a question mark.
std::string plain_path(const state_view& state, const object& row) {
  const auto collection = std::string(rules_of(table_of(row)).collection);
  const auto own = collection + "/" + text_rules::percent_encode(name_of(row));
  if (const auto of = parent_of(row); of.id) {
    const auto parent = state.get(of);
    return parent ? plain_path(state, *parent) + "/" + own : std::string{};
  }
  const auto* v = std::get_if<volume>(&row);
  return v ? "/1.0/storage-pools/" + text_rules::percent_encode(pool_name(state, *v)) + "/" + own
           : "/1.0/" + own;
}

/// The project it lies in, or what it is of.
project_id project_of(const object& row) {
  const auto of = parent_of(row);
  return of.id ? of.project : head_of(row).project;
}

/// As the first release has them: names as they are.
std::string first_path_of(const state_view& state, const object& row) {
  const auto& collection = rules_of(table_of(row)).collection;
  if (collection.empty()) return {};
  const auto in = project_name(state, head_of(row).project);
  return "/1.0/" + std::string(collection) + "/" + std::string(name_of(row)) +
         (in.empty() || in == default_project ? "" : "?project=" + in);
}

}  // namespace

std::string path_of(const state_view& state, const object& row) {
  if (rules_of(table_of(row)).collection.empty()) return {};
  auto path = plain_path(state, row);
  if (const auto name = project_name(state, project_of(row));
      !name.empty() && name != default_project)
    path += "?project=" + text_rules::percent_encode(name);
  return path;
}

std::string_view verb_of(const object* old, const object& next) {
  if (const auto* w = std::get_if<warning>(&next))
    return w->status == warning_status::acknowledged ? "acknowledged" : "reset";
  const auto* now = spread_of(next);
  if (!now) return old ? "updated" : "created";
  if (now->is_pending) return {};
  return old && !spread_of(*old)->is_pending ? "updated" : "created";
}

string_map origin_of_move(transaction& tx, member_id from, bool is_failover) {
  if (tx.level() < levels::sixth) return {};
  return {{is_failover ? "from" : "old_location",
           tx.row<member>({}, {from.value}).value_or(member{}).name}};
}

void emit_for(transaction& tx, const requestor& who, const object& row, std::string_view verb,
              string_map context) {
  event e;
  e.source = tx.level() < levels::second ? first_path_of(tx, row) : path_of(tx, row);
  if (e.source.empty()) return;
  e.action = std::string(rules_of(table_of(row)).noun) + "-" + std::string(verb);
  e.project = project_name(tx, project_of(row));
  if (std::holds_alternative<instance>(row)) e.name = name_of(row);
  e.context = std::move(context);
  if (const auto* moved = std::get_if<instance>(&row);
      moved && verb == "migrated" && tx.level() >= levels::sixth)
    e.context["location"] = tx.row<member>({}, {moved->owner.value}).value_or(member{}).name;
  e.who = who;
  tx.emit(std::move(e));
}

}  // namespace muster::state
