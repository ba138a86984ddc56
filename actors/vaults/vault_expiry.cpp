#include "actors/vaults/vault_expiry.hpp"

#include "actors/vaults/backup_origins.hpp"
#include "actors/vaults/restore_request.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/relations/identities.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

/// Returns whether a saved instance or volume is gone, and its member was removed or replaced since
/// the backup.
bool was_lost_with_member(const state_view& s, const vault_note& n) {
  const auto owner = s.by_name<member>({}, n.owner);
  return n.saved_ms != 0 && (!owner || owner->head.created_ms > n.saved_ms) &&
         current_name(s, n.name, n.shown).empty();
}

/// Returns whether the object that a stored restore step would create already exists, for example
/// after "incus admin recover".
bool is_step_obsolete(const state_view& s, const vault_note& step) {
  const auto start = std::string_view(restore_note_prefix).size();
  const auto origin = step.name.substr(start, step.name.find('@') - start);
  for (const auto& i : s.referring<instance>(by_uuid(origin)))
    if (i.status == instance_status::error || i.status == instance_status::creating) return false;
  return current_name(s, origin, step.shown) == step.shown;
}

/// Returns this vault's backups of deleted instances and volumes, grouped by object (origin).
/// Leaves out objects for which a restore is outstanding.
std::map<std::string, std::vector<saved_backup>> backups_of_deleted(
    const state_view& s, const vault& v, const std::vector<saved_backup>& all) {
  std::map<std::string, std::vector<saved_backup>> by_origin;
  for (const auto& b : all)
    if (b.of != records_note && b.vault_uuid == v.uuid && b.cluster == cluster_of(s))
      by_origin[b.of].push_back(b);
  const auto notes = s.all<vault_note>(project_id{v.head.id.value});
  std::erase_if(by_origin, [&](const auto& item) {
    const auto& newest = item.second.front();
    // A volume that has outlived its instance needs the instance's backups until a newer backup
    // contains the volume.
    const auto is_needed = [&](const contained_volume& one) {
      return !one.origin.empty() && !current_name(s, one.origin, one.shown).empty() &&
             std::none_of(all.begin(), all.end(), [&](const saved_backup& b) {
               return b.time_ms > newest.time_ms &&
                      (b.of == one.origin ||
                       std::any_of(b.volumes.begin(), b.volumes.end(),
                                   [&](auto& other) { return other.origin == one.origin; }));
             });
    };
    return !current_name(s, item.first, newest.shown).empty() ||
           std::any_of(newest.volumes.begin(), newest.volumes.end(), is_needed) ||
           std::any_of(notes.begin(), notes.end(), [&](const vault_note& n) {
             return n.name.starts_with(restore_step_name(item.first, ""));
           });
  });
  return by_origin;
}

}  // namespace

void delete_outdated_status_records(const context& ctx, const caller& by, const state_view& s,
                                    const vault& v, const std::vector<vault_subject>& subjects) {
  std::set<std::string> names;
  for (const auto& one : subjects) names.insert(one.name);
  if (const auto plan = plan_of(v); !plan || plan->saves_records) names.insert(records_note);
  for (const auto& n : s.all<vault_note>(project_id{v.head.id.value})) {
    const bool is_outdated = n.name.starts_with(restore_note_prefix)
                                 ? is_step_obsolete(s, n)
                                 : is_backup_note(n) && !names.contains(n.name) && n.flawed.empty();
    if (!is_outdated) continue;
    if (is_backup_note(n) && n.name != records_note && was_lost_with_member(s, n) &&
        !store_restore_step(ctx, by, v, {.time_ms = n.saved_ms, .origin = n.name, .step = n.shown},
                            n.owner, "it was lost with member " + n.owner))
      continue;
    ignore_error(ctx.submit(by, erase_object{key_of(n), {}}),
                 "the next backup run deletes the record");
  }
}

result<std::vector<std::string>> expired_backups(const context& ctx, const vault_job& job,
                                                 const vault& v) {
  const auto plan = plan_of(v);
  MUSTER_TRY(plan);
  const auto all = plan->expire_ms == 0 ? std::vector<saved_backup>{} : job.open(v).list();
  const auto now = all ? ctx.server().read(node::freshness::strict) : all.error();
  MUSTER_TRY(now);
  const auto& s = *now->state;
  const auto deleted = backups_of_deleted(s, v, *all);
  const std::string prefix = deleted_note_prefix;
  for (const auto& n : s.all<vault_note>(project_id{v.head.id.value}))
    if (n.name.starts_with(prefix) && !deleted.contains(n.name.substr(prefix.size())))
      MUSTER_TRY(ctx.submit(job.by(), erase_object{key_of(n), {}}));
  std::vector<std::string> ids;
  for (const auto& [origin, backups] : deleted) {
    auto since = note_in(s, v, prefix + origin);
    if (since.tried_ms <= backups.front().time_ms) {
      since.shown = backups.front().shown;
      since.tried_ms = wall_ms();
      MUSTER_TRY(ctx.submit(job.by(), note_vault{since}));
    } else if (since.tried_ms + plan->expire_ms <= wall_ms()) {
      for (const auto& b : backups) ids.push_back(b.id);
      job.add_output("the backups of " + since.shown + " expire: it was deleted before " +
                     format_minute(since.tried_ms));
    }
  }
  return ids;
}

}  // namespace muster::workflows
