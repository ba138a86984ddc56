#include "actors/workflows/recovery/recover_files.hpp"

#include "actors/instances/recovery/recovery_lock.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/replicas/inherited_replicas.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/volume_owners.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/recovery/accepted_files.hpp"
#include "actors/workflows/recovery/missing_volumes.hpp"
#include "actors/workflows/revisions/revisions.hpp"
#include "actors/workflows/volumes/volume_backups.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/move_state.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/row_scopes.hpp"
#include "schemas/volume_replicas.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/position_files.hpp"
#include "storage/instances/trash.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <filesystem>
#include <unistd.h>
#include <utility>

namespace muster::workflows {

namespace {

using instances::lost_one;
using strings = std::vector<std::string>;

/// Returns new records for those snapshots of a lost instance or volume whose files exist. The old
/// records cannot be kept, because their ids may have been reused.
template <class Snapshot>
std::vector<object> recreated_snapshots(const lost_one& lost, project_id home) {
  constexpr bool is_of_volume = std::is_same_v<Snapshot, volume_snapshot>;
  std::vector<object> all;
  for (const auto& row : lost.was.kept) {
    auto one = std::get<Snapshot>(row);
    const auto directory = lost.folder + (is_of_volume ? "/../" : "/snapshots/") + one.uuid;
    if (::access(directory.c_str(), F_OK) != 0) continue;
    one.head = head_of_copy(one);
    one.home = home;
    all.emplace_back(std::move(one));
  }
  return all;
}

/// Appends to `kept` a new record for each backup of the lost instance whose file exists, or is
/// stored on another member. That member takes the file out of its trash when it sees the record.
void add_backups(const context& ctx, const lost_one& lost, const std::vector<instance>& replaced,
                 project_id home, std::vector<object>& kept) {
  const auto& was = std::get<instance>(lost.was.row);
  const auto s = ctx.server().local_view();
  // The cluster's records go first: they name the present id of a member that has joined again.
  std::vector<backup> all;
  for (const auto& old : replaced)
    std::ranges::copy(s->all<backup>(within(old)), std::back_inserter(all));
  for (const auto& one : lost.was.backups)
    if (!std::ranges::contains(all, one.uuid, &backup::uuid)) all.push_back(one);
  strings names;
  for (auto one : all) {
    const bool is_elsewhere = lost.who.cluster == cluster_of(*s) &&
                              one.stored_on != ctx.server().self() &&
                              s->row<member>({}, {one.stored_on.value});
    const auto file = instances::backup_path(ctx.server().data_dir(), was, one);
    if (!is_elsewhere && ::access(file.c_str(), F_OK) != 0) continue;
    while (std::ranges::contains(names, one.name)) one.name += "-recovered";
    names.push_back(one.name);
    one.head = head_of_copy(one);
    one.home = home;
    kept.emplace_back(std::move(one));
  }
}

/// Returns whether the files belong to another volume than the record `old`, with the same name.
bool is_namesake(const object& old, const lost_one& lost) {
  const auto* recorded = std::get_if<volume>(&old);
  const auto* found = std::get_if<volume>(&lost.was.row);
  return recorded && found && found->uuid != recorded->uuid &&
         (found->head.id != recorded->head.id ||
          found->head.created_ms != recorded->head.created_ms);
}

/// Returns whether the files cannot be compared with the record `old` or its replicas, because
/// positions and syncs are counted for each id. A lower id is from before an undelete or a
/// recovery.
bool has_former_identity(const object& old, const lost_one& lost) {
  return head_of(lost.was.row).id < head_of(old).id || is_namesake(old, lost);
}

/// Returns whether the files lack changes that the record `old` has seen.
bool are_behind(const state_view& s, const object& old, const lost_one& lost) {
  const auto id = head_of(old).id;
  const auto recorded = last_position_of(s, id).position;
  if (has_former_identity(old, lost)) return recorded != 0;
  const auto files = instances::load_position(lost.folder);
  return files && files->of == id && files->current < recorded;
}

/// Returns the error for files that must not replace the record `old`.
/// @param replica_name the name under which the record's replica is promoted; empty if it has none
failure refuse_replacement(const object& old, const lost_one& lost,
                           const std::string& replica_name) {
  const std::string kind = table_of(old) == table::instance ? "instance" : "storage volume";
  const char* why = is_namesake(old, lost) ? "these files belong to another volume than the record "
                                           : "these files are older than the missing files of ";
  const auto& in = lost.was.in.name;
  const auto option = in == default_project ? "" : " --project " + in;
  const auto way_out = replica_name.empty()
                           ? "To give up the missing files"
                           : "Continue with \"muster replica promote " + replica_name + option +
                                 "\". To give up the replica instead";
  return fail(errc::conflict, why + in_quotes(name_of(old)) + ". " + way_out + ", delete that " +
                                  kind + " and try again");
}

status warn_of_older_files(const context& ctx, const caller& by, const row_key& recovered) {
  const std::string loss = "The recovered files lack writes of the files that they have replaced";
  const auto raised = ctx.submit(by, raise_warning{warning_type::rolled_back, ctx.server().self(),
                                                   recovered, loss, severity::high, true});
  return raised ? ok() : status(raised.error()).context(loss + ". Failed to record that warning");
}

/// Returns the record without files that the recovered volume replaces. A record of the same
/// volume goes before a record of the same name.
std::optional<volume> record_without_files(const state_view& s, const volume& recovered) {
  std::optional<volume> namesake;
  for (const auto& old : s.all<volume>(recovered.head.project)) {
    const bool is_lost_here = has_lost_files(s, old) && old.owner == recovered.owner;
    if (old.uuid == recovered.uuid &&
        (is_lost_here || awaits_promotion(s, old) ||
         (supports(s, feature::surviving_disks) && instance_with_only_copy(s, old))))
      return old;
    if (is_lost_here && old.pool == recovered.pool && old.name == recovered.name) namesake = old;
  }
  return namesake;
}

bool has_replica_elsewhere(const state_view& s, const volume& v, member_id self) {
  return std::ranges::any_of(s.all<volume_replica>(within(v)),
                             [&](const volume_replica& one) { return one.on() != self; });
}

/// Prepares the position of a volume's files for the record that replaces `old`. Older files stay
/// behind the recorded position, so the volume is held and does not displace its replica.
status align_position(const state_view& s, const volume& old, const std::string& directory) {
  const auto recorded = last_position_of(s, old.head.id).position;
  auto files = instances::load_position(directory).value_or(instances::stored_position{});
  if (files.of == old.head.id && files.current < recorded) return ok();
  files.of = old.head.id;
  files.current = files.confirmed = recorded;
  return instances::store_position(directory, files);
}

status recover_volume(const context& ctx, const caller& by, const state_view& s,
                      const lost_one& lost, project_id home) {
  auto v = std::get<volume>(lost.was.row);
  v.head = head_of_copy(v);
  v.head.project = home;
  v.owner = ctx.server().self();
  v.pool = s.by_name<storage_pool>({}, lost.pool)->head.id;
  const auto replaced = record_without_files(s, v);
  const bool has_replica = replaced && has_replica_elsewhere(s, *replaced, v.owner);
  if (has_replica && has_former_identity(*replaced, lost))
    return refuse_replacement(*replaced, lost,
                              state::pool_name(s, *replaced) + "/" + replaced->name);
  const bool is_older = replaced && are_behind(s, *replaced, lost);
  if (is_older) v.name = replaced->name;
  const auto kept = recreated_snapshots<volume_snapshot>(lost, home);
  remake_object command{{table::volume, home, {}}, {}, v, true, kept};
  if (replaced) {
    command.replaces = key_of(*replaced);
    command.expected = replaced->head.modified;
  }
  MUSTER_TRY(has_replica ? align_position(s, *replaced, lost.folder)
                         : instances::forget_position(lost.folder));
  const auto made = ctx.submit(by, std::move(command));
  MUSTER_TRY(made);
  std::vector<std::string> uuids{v.uuid};
  for (const auto& one : kept) uuids.push_back(std::get<volume_snapshot>(one).uuid);
  for (const auto& uuid : uuids)
    MUSTER_TRY(volumes::adopt({ctx.server().data_dir(), lost.pool, uuid}, cluster_of(s)));
  const auto now = ctx.server().local_view();
  if (const auto row = now->row<volume>(home, made->id))
    adopt_backups(ctx, *now, lost.who.cluster, std::get<volume>(lost.was.row), *row);
  return is_older && !has_replica ? warn_of_older_files(ctx, by, {table::volume, home, made->id})
                                  : ok();
}

/// Copies into `recovered` the edits that were made while the instance waited for a replica to be
/// promoted. Volatile keys describe the files, so they are left unchanged.
void apply_pending_settings(instance& recovered, const instance& edited) {
  const auto is_setting = [](const auto& item) { return !item.first.starts_with("volatile."); };
  std::erase_if(recovered.config, is_setting);
  std::ranges::copy_if(edited.config, std::inserter(recovered.config, recovered.config.end()),
                       is_setting);
  recovered.name = edited.name;
  recovered.description = edited.description;
  recovered.profiles = edited.profiles;
  recovered.devices = edited.devices;
}

/// Tries on a copy of the state to delete the instance records `replaced`, which have no files, and
/// to create the recovered record.
status check_replacement(const context& ctx, const caller& by,
                         const std::vector<instance>& replaced, const remake_object& next) {
  if (replaced.empty()) return ok();
  const auto s = ctx.server().local_view();
  state::transaction trial(*s);
  trial.begin({s->applied().value + 1}, wall_ms());
  for (const auto& old : replaced)
    if (auto gone = state::handle(trial, by.who, erase_object{key_of(old), old.head.modified});
        !gone.done)
      return gone.why;
  const auto made = state::handle(trial, by.who, next);
  return made.done ? ok() : made.why;
}

/// Deletes the instance records `replaced`, and creates the recovered record.
result<outcome> replace_records(const context& ctx, const caller& by,
                                const std::vector<instance>& replaced, remake_object next) {
  if (replaced.size() == 1 && supports(*ctx.server().local_view(), feature::lasting_replicas)) {
    next.replaces = key_of(replaced.front());
    next.expected = replaced.front().head.modified;
    return ctx.submit(by, next);
  }
  for (const auto& old : replaced)
    MUSTER_TRY(ctx.submit(by, erase_object{key_of(old), old.head.modified}));
  return ctx.submit(by, next);
}

/// Keeps a disk of a recovered instance dependent only if the same request has recovered the
/// instance's own volume, or if the volume depends on a record in `replaced`. Any other volume
/// merely has the same name, or may have had other users in the meantime.
/// @param at_start the state before the request
void release_other_volumes(const context& ctx, const state_view& at_start, const lost_one& lost,
                           const std::vector<instance>& replaced, instance& i) {
  const auto now = ctx.server().local_view();
  const auto& s = *now;
  const auto own = std::exchange(i.new_volumes, {});
  const auto stays_dependent = [&](const volume& v) {
    // A record from below level 12 lists no volumes. A recovered volume keeps its creation time.
    const bool is_own = own.empty() ? v.head.created_ms <= head_of(lost.was.row).modified_ms
                                    : std::ranges::count(own, v.uuid) != 0;
    return (is_own && v.head.created > at_start.applied() && !has_lost_files(s, v)) ||
           std::ranges::any_of(
               replaced, [&](const instance& old) { return state::depends_on(s, v, old.head.id); });
  };
  for (const auto& name : state::release_volumes(s, i, stays_dependent))
    ctx.log("warning", "The volume \"" + name + "\" was not recovered with the instance \"" +
                           i.name + "\", so it is attached without dependent=true");
}

/// Returns whether the lost instance still runs under its old id. Compares the directory too,
/// because the process may belong to another instance that has that id now.
bool is_lost_instance_running(const context& ctx, const lost_one& lost, object_id old_id) {
  std::error_code none;
  const auto place = instances::container_directory(ctx.server().data_dir(), old_id);
  return std::filesystem::equivalent(place, lost.folder, none) &&
         ctx.drivers().processes->pid_of(old_id) != 0;
}

/// Fails if the record `old` of the lost instance has files of its own, or is about to get them.
status check_has_no_files(const context& ctx, const instance& old, const lost_one& lost) {
  if (old.status == instance_status::creating && old.owner != ctx.server().self() &&
      ctx.online().contains(old.owner))
    return fail(errc::busy,
                "the instance is being moved to another member, as \"" + old.name + "\"");
  if (old.status == instance_status::creating) return ok();
  if (const bool is_lost = old.status == instance_status::error;
      is_lost || has_lost_files(*ctx.server().local_view(), old)) {
    if (!old.holders.empty() && has_former_identity(old, lost))
      return refuse_replacement(old, lost, old.name);
    // Missing files may return. Only the files of a later undelete, with a higher id, outrank them.
    return is_lost || head_of(lost.was.row).id > old.head.id ? ok()
                                                             : refuse_replacement(old, lost, {});
  }
  return fail(errc::conflict, "the instance exists as \"" + old.name +
                                  "\", with files of its own. Copy what you need from " +
                                  lost.folder);
}

/// Returns the records of the lost instance, which its files are to replace. A record whose files
/// are missing may still ask for a start, and is stopped.
result<std::vector<instance>> records_without_files(const context& ctx, const caller& by,
                                                    const state_view& s, const lost_one& lost) {
  auto all = s.referring<instance>(by_uuid(std::get<instance>(lost.was.row).uuid));
  for (auto& old : all) {
    MUSTER_TRY(check_has_no_files(ctx, old, lost));
    if (old.wanted == power::stopped || !has_lost_files(s, old)) continue;
    MUSTER_TRY(ctx.submit(by, want_instance{key_of(old), power::stopped, "stop"}));
    old = ctx.server().local_view()->row<instance>(old.head.project, old.head.id).value_or(old);
  }
  return all;
}

/// Removes the settings by which an application or an evacuation would act on a recovered instance.
void release_from_automation(const state_view& s, instance& i, bool had_record) {
  // A former replica of an application would otherwise start at the next boot beside its
  // replacement, on the same volumes.
  if (application_managing(s, i) && !had_record) i.config["boot.autostart"] = "false";
  // Detach the instance from its application, which would otherwise delete it as surplus.
  release_replica(i.config);
  // Remove an evacuation's marker, so that restoring a member does not start the instance.
  apply_move_event(i, move_event::abandoned);
  i.config.erase(destination_key);
}

/// Lets the recovered instance follow the generation of the record `continued`, if there is one.
void set_generation(instance& recovered, const instance* continued) {
  recovered.generation = continued ? continued->generation + 1 : 1;
  recovered.carried = 0;
  if (continued)
    recovered.carried = continued->carried == 0 ? continued->generation : continued->carried;
}

status recover_instance(const context& ctx, const caller& by, const state_view& s,
                        const lost_one& lost, project_id home) {
  auto i = std::get<instance>(lost.was.row);
  const auto before = i.head.id;
  const auto records = records_without_files(ctx, by, s, lost);
  MUSTER_TRY(records);
  const auto& replaced = *records;
  for (const auto& old : replaced)
    if (awaits_promotion(old)) apply_pending_settings(i, old);
  i.head = head_of_copy(i);
  i.head.project = home;
  i.owner = ctx.server().self();
  // The record keeps the id and the history of an instance with replicas, so that they stay usable.
  const bool keeps_id = replaced.size() == 1 && !replaced.front().holders.empty() &&
                        supports(s, feature::lasting_replicas);
  set_generation(i, keeps_id ? &replaced.front() : nullptr);
  if (!keeps_id && supports(s, feature::surviving_disks))
    replicas::note_former_syncs(i, before, lost.folder);
  const bool is_older =
      std::ranges::any_of(replaced, [&](const instance& old) { return are_behind(s, old, lost); });
  MUSTER_TRY(record_missing_volumes(ctx, by, i));
  release_other_volumes(ctx, s, lost, replaced, i);
  release_from_automation(s, i, !replaced.empty());
  i.status = instance_status::creating;
  if (i.tree.empty() && !instances::has_no_files_yet(lost)) i.tree = "tree-" + i.uuid;
  auto undisturbed = instances::lock_for_recovery(i.uuid);
  MUSTER_TRY(undisturbed);
  const auto backups = instances::backups_directory(ctx.server().data_dir(), i.uuid);
  const bool were_thrown_away = instances::take_backup_from_trash(ctx.server().data_dir(), backups);
  auto kept = recreated_snapshots<instance_snapshot>(lost, home);
  add_backups(ctx, lost, replaced, home, kept);
  const remake_object command{{table::instance, home, {}}, {}, i, true, kept};
  const bool runs = is_lost_instance_running(ctx, lost, before);
  instances::container next;
  const auto take_files = [&](object_id id) -> status {
    i.head.id = id;
    next = instances::container_of(*ctx.server().local_view(), i, ctx.server().data_dir());
    instances::container old;
    old.data_dir = next.data_dir;
    old.id = before;
    if (runs) MUSTER_TRY(ctx.drivers().runtime_of(old).stop(old, true, 0));
    return instances::take_up(lost, next);
  };
  // If the id is known, the files are taken over first: a failure then leaves the old record.
  auto ready = check_replacement(ctx, by, replaced, command);
  if (ready && keeps_id) ready = take_files(replaced.front().head.id);
  fault_point("recovery.before_instance_record");
  const auto made = ready ? replace_records(ctx, by, replaced, command) : ready.error();
  if (!made && were_thrown_away && made.error().code != errc::unknown_outcome)
    warn_on_error(instances::move_backup_to_trash(ctx.server().data_dir(), backups),
                  "Failed to return the backups of instance " + i.name + " to the trash");
  MUSTER_TRY(made);
  fault_point("recovery.after_instance_record");
  if (auto taken = keeps_id ? ok() : take_files(made->id); !taken) {
    warn_on_error(
        ctx.submit(by.for_rollback(), erase_object{key_of(i), {}}),
        "Failed to delete the record of instance " + i.name + " after its recovery failed");
    return taken;
  }
  undisturbed->unlock();
  MUSTER_TRY(ctx.order(by, key_of(i), instances::orders::create{}));
  // The record is committed, so mark the files as created by this server. From now on, the cleanup
  // may delete them once they have no record.
  MUSTER_TRY(instances::own(next));
  if (is_older) MUSTER_TRY(warn_of_older_files(ctx, by, key_of(i)));
  return runs ? ctx.order(by, key_of(i), instances::orders::start{}) : ok();
}

}  // namespace

result<storage::resource_lock> begin_recovery() {
  constexpr std::chrono::seconds timeout{30};
  storage::resource_lock alone(storage::lock_kind::file_recovery, {}, timeout);
  if (!alone)
    return fail(errc::busy,
                "other instances or volumes are being recovered on this member: try again later");
  return alone;
}

strings missing_for(const state_view& s, const lost_one& lost) {
  const auto in = s.by_name<project>({}, lost.was.in.name);
  if (!in) return {"Project \"" + lost.was.in.name + "\""};
  strings all;
  if (!s.by_name<storage_pool>({}, lost.pool)) all.push_back("Storage pool \"" + lost.pool + "\"");
  const auto* i = std::get_if<instance>(&lost.was.row);
  if (!i) return all;
  const project_id home{in->head.id.value};
  for (const auto& name : i->profiles)
    if (!s.by_name<profile>(home_of(s, home, "profiles"), name))
      all.push_back("Profile \"" + name + "\" in project \"" + in->name + "\"");
  for (const auto& [name, device] : i->devices) {
    if (const auto net = value_in(device, "network"); !net.empty() && !find_network(s, home, net))
      all.push_back("Network \"" + net + "\"");
    if (const auto on = value_in(device, "pool"); !on.empty() && !s.by_name<storage_pool>({}, on))
      all.push_back("Storage pool \"" + on + "\"");
  }
  return all;
}

status recover_lost(const context& ctx, const caller& by, const state_view& s,
                    const lost_one& one) {
  if (const auto held = held_record_for(*ctx.server().local_view(), ctx.server().self(), one))
    return accept_found_files(ctx, by, *held, one, replica_rank::kept);
  if (const auto missing = missing_for(s, one); !missing.empty())
    return fail(errc::refused, missing[0] + " is missing");
  const project_id home{s.by_name<project>({}, one.was.in.name)->head.id.value};
  if (const auto* i = std::get_if<instance>(&one.was.row);
      i && i->tree.empty() && !i->image_fingerprint.empty() && instances::has_no_files_yet(one) &&
      !s.by_name<image>(home_of(s, home, "images"), i->image_fingerprint))
    return fail(errc::not_found,
                "Image not found: the instance has no files of its own yet, and "
                "needs the image " +
                    i->image_fingerprint.substr(0, 12) + ". Import that image, and try again");
  return table_of(one.was.row) == table::instance ? recover_instance(ctx, by, s, one, home)
                                                  : recover_volume(ctx, by, s, one, home);
}

}  // namespace muster::workflows
