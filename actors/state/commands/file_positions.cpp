#include "actors/state/commands/file_positions.hpp"

#include "actors/state/cluster/recovery.hpp"
#include "actors/state/commands/remaking.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/log_rules.hpp"
#include "actors/state/networks/network_changes.hpp"
#include "actors/state/references/volume_replicas.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/state/volume_owners.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/row_scopes.hpp"
#include "schemas/volume_replicas.hpp"

#include <algorithm>

/// The commands that record the position of files, and that end a disagreement about it.
namespace muster::state {

namespace {

member_id owner_of_files(const object& row) {
  const auto* i = std::get_if<instance>(&row);
  return i ? i->owner : std::get<volume>(row).owner;
}

result<object> row_in_lineage(const state_view& s, const row_key& key, const std::string& lineage) {
  const auto row =
      key.where == table::instance || key.where == table::volume ? s.get(key) : nullptr;
  if (!row) return fail(errc::not_found, "The instance or storage volume was deleted");
  if (lineage_of(*row) != lineage)
    return fail(errc::changed, "The instance or storage volume has got other files meanwhile");
  return *row;
}

void settle_everywhere(transaction& tx, std::string_view type, const row_key& about) {
  for (const auto& w : tx.referring<warning>(by_subject(about)))
    if (w.type == type) settle(tx, type, w.location, about);
}

void settle_file_warnings(transaction& tx, const row_key& about) {
  for (const auto* type :
       {warning_type::files_set_back, warning_type::files_missing, warning_type::replica_is_newer})
    settle_everywhere(tx, type, about);
}

/// Returns the object's position, without the faults of an earlier lineage.
file_position current_position(transaction& tx, const object& row) {
  auto stored = last_position_of(tx, head_of(row).id);
  if (stored.lineage == lineage_of(row)) return stored;
  settle_file_warnings(tx, key_of(row));
  return {.head = stored.head, .lineage = lineage_of(row), .position = stored.position};
}

/// Returns the record of the instance with the files and the settings of `found`.
instance with_accepted_files(const instance& old, const instance& found) {
  auto next = old;
  next.description = found.description;
  next.config = found.config;
  next.devices = found.devices;
  next.profiles = found.profiles;
  next.image_fingerprint = found.image_fingerprint;
  next.stateful = found.stateful;
  next.tree = found.tree;
  next.new_volumes = found.new_volumes;
  next.owner = found.owner;
  next.generation = found.generation;
  if (next.carried == 0) next.carried = old.generation;
  if (next.owner != old.owner) {
    next.status = instance_status::stopped;
    next.claims.clear();
    std::ranges::replace(next.holders, next.owner, old.owner);
  }
  next.seeded.clear();
  return next;
}

/// Returns the record of the volume with the files and the name of `found`. Disk devices are not
/// renamed, because an instance gets its later devices from the record beside its own files.
volume with_accepted_files(const volume& old, volume found) {
  found.head = old.head;
  found.depends_on = old.depends_on;
  return found;
}

status check_accepted(const transaction& tx, const requestor& who, const object& old,
                      const object& next) {
  if (!tx.row<member>({}, {owner_of_files(next).value}))
    return fail(errc::not_found, "Cluster member not found");
  if (const auto* v = std::get_if<volume>(&next); v && is_name_taken(tx, *v, v->owner))
    return fail(errc::conflict, "The member has another storage volume named " +
                                    in_quotes(v->name) + ": rename that volume first");
  if (const auto* i = std::get_if<instance>(&next);
      i && i->generation <= std::get<instance>(old).generation)
    return fail(errc::changed, "The instance has got other files meanwhile");
  MUSTER_TRY(check_disks(tx, &old, next));
  return check_wish(tx, who, &old, next);
}

}  // namespace

void mark_volume_lost(transaction& tx, const volume& v, const std::string& cause) {
  auto stored = current_position(tx, v);
  stored.fault = file_fault::lost;
  tx.put(stored);
  raise(tx, {warning_type::files_missing, v.owner, key_of(v),
             cause + " Only the record of the storage volume is left", severity::high, true});
}

void forget_file_fault(transaction& tx, const object& row) {
  const auto stored = tx.row<file_position>({}, head_of(row).id);
  if (!stored) return;
  tx.put(file_position{.head = stored->head, .position = stored->position});
  settle_file_warnings(tx, key_of(row));
}

void advance_detached_volumes(transaction& tx, const instance& old, const instance* next) {
  if (!position_of(tx, old) ||
      (next && next->devices == old.devices && next->profiles == old.profiles))
    return;
  const auto newer = position_of(tx, old)->newer_replicas;
  const auto attached = next ? volumes_of(tx, *next) : std::vector<attached_volume>{};
  for (const auto& v : volumes_of(tx, old)) {
    const auto id = v.row.head.id;
    if (std::ranges::any_of(attached, [&](const auto& one) { return one.row.head.id == id; }) ||
        tx.all<volume_replica>(within(v.row)).empty())
      continue;
    tx.put(v.row);  // the owner advances the position after each change of the record
    if (std::ranges::none_of(newer,
                             [&](member_id on) { return replica_on(tx, id, on).has_value(); }))
      continue;
    // The owner finds its files behind this position, and holds the volume.
    auto stored = current_position(tx, v.row);
    ++stored.position;
    tx.put(stored);
  }
}

bool may_yield_to_replica(const state_view& s, const instance& i) {
  return i.status != instance_status::running && i.status != instance_status::frozen &&
         !check_nothing_held(s, i);
}

outcome handle(transaction& tx, const requestor&, const record_position& b) {
  const auto row = row_in_lineage(tx, b.key, b.lineage);
  if (!row) return refuse(row.error());
  if (fault_of(tx, *row) == file_fault::lost)
    return refuse(errc::changed, "The files of the storage volume are lost");
  if (b.position != 0 && b.position <= last_position_of(tx, b.key.id).position)
    return refuse(errc::changed, "A later position has been recorded meanwhile");
  auto stored = current_position(tx, *row);
  if (b.position != 0) {
    stored.position = b.position;
    stored.version = b.version;
  }
  if (b.has_lost_records) skip_object_ids(tx);
  if (std::exchange(stored.fault, b.fault) != b.fault)
    for (const auto* type : {warning_type::files_set_back, warning_type::files_missing})
      settle_everywhere(tx, type, b.key);
  tx.put(stored);
  if (!b.message.empty())
    raise(tx, {b.fault == file_fault::none ? warning_type::rolled_back
               : has_lost_files(tx, *row)  ? warning_type::files_missing
                                           : warning_type::files_set_back,
               owner_of_files(*row), b.key, b.message, severity::high, true});
  return done(b.key.id);
}

outcome handle(transaction& tx, const requestor&, const note_newer_replica& b) {
  auto row = row_in_lineage(tx, b.key, b.lineage);
  if (!row) return refuse(row.error());
  auto* i = std::get_if<instance>(&*row);
  if (!i || i->owner == b.on || !tx.row<member>({}, {b.on.value}))
    return refuse(errc::not_found, "Cluster member not found");
  auto stored = current_position(tx, *row);
  std::erase(stored.newer_replicas, b.on);
  if (!b.message.empty()) stored.newer_replicas.push_back(b.on);
  stored.has_diverged = !stored.newer_replicas.empty() && (stored.has_diverged || b.has_diverged);
  tx.put(stored);
  if (stored.newer_replicas.empty()) settle_everywhere(tx, warning_type::replica_is_newer, b.key);
  if (b.message.empty()) return done(b.key.id);
  // Only the replica of a replica member can be promoted.
  if (std::ranges::count(i->holders, b.on) == 0) {
    i->holders.push_back(b.on);
    tx.put(*i);
  }
  raise(tx, {warning_type::replica_is_newer, i->owner, b.key, b.message, severity::high, true});
  return done(b.key.id);
}

outcome handle(transaction& tx, const requestor& who, const accept_files& b) {
  const auto key = key_of(b.value);
  const auto old =
      key.where == table::instance || key.where == table::volume ? tx.get(key) : nullptr;
  if (!old) return refuse(errc::not_found, "The instance or storage volume was deleted");
  if (head_of(*old).modified != b.expected || check_not_held(tx, *old))
    return refuse(errc::changed, "The record was changed meanwhile: see \"muster status\"");
  const auto* before = std::get_if<instance>(old.get());
  object next = before ? object(with_accepted_files(*before, std::get<instance>(b.value)))
                       : with_accepted_files(std::get<volume>(*old), std::get<volume>(b.value));
  if (auto may = check_accepted(tx, who, *old, next); !may) return refuse(may.error());
  if (before) record_volume_owners(tx, before, std::get<instance>(next), device_source::stored);
  // If the former owner's missing files return, they are kept as after a failover.
  if (auto* i = std::get_if<instance>(&next);
      i && i->owner != before->owner && has_lost_files(tx, *old)) {
    i->lost.push_back(before->generation);
    if (i->lost.size() > log_rules::lost_kept) i->lost.erase(i->lost.begin());
  }
  tx.put(next);
  after_network_change(tx, nullptr, next);
  replace_snapshots(tx, next, b.kept);
  if (const auto* v = std::get_if<volume>(&next)) forget_replica_on_owner(tx, *v);
  const auto last = last_position_of(tx, key.id);
  settle_file_warnings(tx, key);
  tx.put(file_position{last.head, lineage_of(next), std::max(last.position, b.position)});
  emit_for(tx, who, next, "updated");
  return done(key.id);
}

}  // namespace muster::state
