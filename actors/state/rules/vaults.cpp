#include "actors/state/rules/vaults.hpp"

#include "actors/state/handlers.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"
#include "schemas/vault_plan.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// Checks a vault's name. It becomes a restic tag, and restic splits tags at commas.
status check_vault_name(std::string_view name) {
  if (is_valid_instance_name(name)) return ok();
  return fail(errc::bad_request,
              "The name of a vault may only contain letters, digits and hyphens");
}

status check_vault(const state_view& s, const object& row) {
  if (!supports(s, feature::vaults))
    return fail(errc::unavailable,
                "members of an earlier version do not support vaults: upgrade them first");
  for (const char* key : newer_vault_keys)
    if (std::get<vault>(row).config.contains(key) && !supports(s, feature::extended_vaults))
      return fail(errc::bad_request, std::string("Cannot set the vault key \"") + key +
                                         "\": upgrade all cluster members first");
  const auto plan = plan_of(std::get<vault>(row));
  return plan ? ok() : status(plan.error());
}

using selection = std::vector<std::string>;

std::string full_name_of(const state_view& s, const object& row) {
  return project_name(s, head_of(row).project) + "/" + std::string(name_of(row));
}

/// Returns whether a name without a project can select the instance or profile. A profile may be
/// used by the instances of other projects.
bool is_in_scope(const state_view& s, const selection& projects, const object& row) {
  return projects.empty() || std::ranges::any_of(projects, [&](const std::string& name) {
           const project_id in{s.find(table::project, {}, name).value_or(object_id{}).value};
           return in && head_of(row).project ==
                            (table_of(row) == table::profile ? home_of(s, in, "profiles") : in);
         });
}

bool is_in_restricted_project(const state_view& s, const object& row) {
  const auto in = s.row<project>({}, {head_of(row).project.value}).value_or(project{});
  return units::is_true(value_in(in.config, "restricted"));
}

/// Returns whether the name also selects another instance or profile than `row`.
bool selects_another(const state_view& s, const selection& projects, const object& row,
                     std::string_view name) {
  return std::ranges::any_of(s.all<project>(), [&](const project& in) {
    const project_id home{in.head.id.value};
    const auto id = s.find(table_of(row), home, name);
    return id && *id != head_of(row).id &&
           is_in_scope(s, projects, *s.get({table_of(row), home, *id}));
  });
}

void follow_object(const state_view& s, const selection& projects, selection& names,
                   const object& before, const object& after) {
  const std::string name(name_of(before));
  // A tenant can give any name to an object, and so must not change a vault that omits its project.
  const bool by_name = is_in_scope(s, projects, before) && std::ranges::count(names, name) != 0 &&
                       !(projects.empty() && is_in_restricted_project(s, before));
  if (std::erase(names, full_name_of(s, before)) == 0 && !by_name) return;
  if (by_name && !selects_another(s, projects, after, name)) std::erase(names, name);
  const bool is_unique = is_in_scope(s, projects, after) && !is_in_restricted_project(s, after) &&
                         !selects_another(s, projects, after, name_of(after));
  const auto next = is_unique ? std::string(name_of(after)) : full_name_of(s, after);
  if (std::ranges::count(names, next) == 0) names.push_back(next);
}

void follow_project(selection& names, const std::string& before, const std::string& after) {
  for (auto& name : names)
    if (name.starts_with(before)) name.replace(0, before.size(), after);
}

}  // namespace

void follow_in_vaults(transaction& tx, const object& before, const object& after) {
  const auto where = table_of(before);
  const std::string from(name_of(before));
  const std::string to(name_of(after));
  // A name with a separator cannot be listed, and the vault reports the old name as missing.
  if (!supports(tx.level(), feature::vault_selections) || units::words(to) != selection{to} ||
      (from == to && head_of(before).project == head_of(after).project))
    return;
  for (auto& v : tx.all<vault>()) {
    const auto projects = units::words(value_in(v.config, "projects"));
    bool is_changed = false;
    for (const auto& [key, of] : {std::pair{"projects", table::project},
                                  {"profiles", table::profile},
                                  {"instances", table::instance}}) {
      const auto listed = units::words(value_in(v.config, key));
      auto names = listed;
      if (where == table::project && of == where)
        std::ranges::replace(names, from, to);
      else if (where == table::project)
        follow_project(names, from + "/", to + "/");
      else if (of == where)
        follow_object(tx, projects, names, before, after);
      if (names == listed) continue;
      is_changed = true;
      auto& text = v.config[key];
      text.clear();
      for (const auto& name : names) text += (text.empty() ? "" : ",") + name;
    }
    if (is_changed) tx.put(v);
  }
}

table_rules vault_rules() {
  return {.noun = "vault",
          .collection = "vaults",
          .may_create = check_vault,
          .check_name = check_vault_name,
          .may_replace = [](const state_view& s, const object&,
                            const object& next) { return check_vault(s, next); },
          .keep = [](const object& old,
                     object& next) { std::get<vault>(next).uuid = std::get<vault>(old).uuid; }};
}

outcome handle(transaction& tx, const requestor&, const note_vault& b) {
  const auto* noted = std::get_if<vault_note>(&b.value);
  if (!noted || !tx.get(parent_of(b.value))) return refuse(errc::not_found, "Vault not found");
  auto next = *noted;
  if (const auto old = tx.by_name<vault_note>(next.head.project, next.name))
    next.head = old->head;
  else
    next.head = {.id = tx.next_object(), .project = next.head.project, .created{}, .modified{}};
  tx.put(next);
  return done(next.head.id);
}

}  // namespace muster::state
