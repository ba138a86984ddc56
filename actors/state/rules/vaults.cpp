#include "actors/state/rules/vaults.hpp"

#include "actors/state/handlers.hpp"
#include "schemas/features.hpp"
#include "schemas/vault_plan.hpp"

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

}  // namespace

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
