#include "actors/state/commands/remaking.hpp"

#include "actors/state/cluster/pending_failovers.hpp"
#include "actors/state/commands/protection.hpp"
#include "actors/state/commands/removal.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/networks/network_changes.hpp"
#include "actors/state/references/volume_replicas.hpp"
#include "actors/state/restrictions/image_usage.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/rules.hpp"
#include "actors/state/rules/vaults.hpp"
#include "actors/state/snapshot_volumes.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/state/volume_owners.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/volume_replicas.hpp"

#include <algorithm>

/// Instances and volumes that become others under their id.
namespace muster::state {

namespace {

template <class Row>
std::vector<object> all_of(const transaction& tx, object_id of) {
  std::vector<object> all;
  for (auto& row : tx.all<Row>(project_id{of.value})) all.emplace_back(std::move(row));
  return all;
}

std::vector<object> snapshots_of(const transaction& tx, const object& row) {
  const auto id = head_of(row).id;
  return std::holds_alternative<volume>(row) ? all_of<volume_snapshot>(tx, id)
                                             : all_of<instance_snapshot>(tx, id);
}

/// Snapshots and backups say where what they are of lies.
void set_home(object& row, project_id home) {
  std::visit(
      [&](auto& r) {
        if constexpr (requires { r.home; }) r.home = home;
      },
      row);
}

/// A volume that goes elsewhere takes all its snapshots along. Whether these are all: somebody may
/// have made, changed or deleted one since their files were copied.
bool are_all(transaction& tx, const object& old, const object& next,
             const std::vector<object>& kept) {
  const auto* from = std::get_if<volume>(&old);
  const auto* to = std::get_if<volume>(&next);
  if (!from || !to || (from->pool == to->pool && from->owner == to->owner)) return true;
  const auto now = snapshots_of(tx, old);
  return now.size() == kept.size() && std::all_of(now.begin(), now.end(), [&](const object& row) {
           return std::any_of(kept.begin(), kept.end(), [&](const object& one) {
             return head_of(one).id == head_of(row).id &&
                    (tx.level() < levels::sixth || head_of(one).modified == head_of(row).modified);
           });
         });
}

status check(const transaction& tx, const requestor& who, const object& old, const object& next) {
  const auto& rules = rules_of(table_of(old));
  const auto where = head_of(next).project;
  const auto* before = where == head_of(old).project ? &old : nullptr;
  if (next.index() != old.index() || !rules.may_remake)
    return fail(errc::bad_request, "objects of this kind cannot be replaced by another object");
  if (where && !tx.row<project>({}, {where.value}))
    return fail(errc::not_found, "Project not found");
  if (auto good = check_texts(next, name_of(old) != name_of(next),
                              tx.only<cluster>().value_or(cluster{}).level);
      !good)
    return good;
  if (auto may = rules.may_remake(tx, old, next); !may) return may;
  if (tx.only<cluster>().value_or(cluster{}).level >= levels::third)
    if (auto may = check_disks(tx, &old, next); !may) return may;
  return check_wish(tx, who, before, next);
}

/// @param old without an id: what comes is new
status check_kept(transaction& tx, const requestor& who, const object& old, const object& next,
                  const std::vector<object>& kept) {
  return tx.level() < levels::third ? ok() : check_arriving(tx, who, old, next, kept);
}

/// Moves the dependent volumes of an instance to the project `to`. A failure leaves changes behind.
status move_dependent_volumes(transaction& tx, const requestor& who, const object& row,
                              project_id to) {
  const auto* i = std::get_if<instance>(&row);
  if (!i || i->head.project == to) return ok();
  for (const auto& [device, v] : dependent_volumes_of(tx, *i)) {
    if (home_of(tx, to, "storage.volumes") != to)
      return fail(errc::bad_request, "The dependent disk \"" + device +
                                         "\" needs a project with features.storage.volumes");
    auto next = v.row;
    next.head.project = to;
    auto snapshots = snapshots_of(tx, v.row);
    auto may = rules_of(table::volume).may_create(tx, next);
    if (may) may = check_wish(tx, who, nullptr, next);
    if (may) may = check_kept(tx, who, v.row, next, snapshots);
    if (!may)
      return fail(may.error().code,
                  "Cannot move the dependent volume \"" + next.name + "\": " + may.error().detail);
    forget_warnings(tx, std::nullopt, key_of(v.row));
    tx.erase(key_of(v.row));
    tx.add(next);
    for (auto& one : snapshots) {
      set_home(one, to);
      tx.put(one);
    }
  }
  return ok();
}

/// Checks `next` against a temporary state in which its dependent volumes have already moved.
status check_with_volumes(const state_view& s, const requestor& who, const object& old,
                          const object& next) {
  transaction trial(s);
  const auto moved = move_dependent_volumes(trial, who, old, head_of(next).project);
  return moved ? check(trial, who, old, next) : moved;
}

outcome create_with_kept(transaction& tx, const requestor& who, const remake_object& b,
                         object_id id) {
  if (auto may = check_kept(tx, who, b.value, b.value, b.kept); !may) return refuse(may.error());
  auto made = create_record(tx, who, b.value, device_source::stored, id);
  const auto row = made.done ? tx.get({b.key.where, b.key.project, made.id}) : nullptr;
  if (row) replace_snapshots(tx, *row, b.kept);
  if (const auto* i = std::get_if<instance>(row.get())) link_volume_snapshots(tx, *i);
  return made;
}

/// Gives the record of a volume without files the recovered files. The volume keeps its id, its
/// users and its replicas, which may be newer than those files. A volume with replicas also keeps
/// its position, so that older files are held.
outcome replace_lost_volume(transaction& tx, const requestor& who, const volume& lost,
                            const remake_object& b) {
  if (lost.head.modified != b.expected)
    return refuse(errc::changed, "the storage volume was changed in the meantime; try again");
  auto replicas = tx.all<volume_replica>(project_id{lost.head.id.value});
  auto position = tx.row<file_position>({}, lost.head.id);
  erase_dependents(tx, lost);
  tx.erase(key_of(lost));
  const auto made = create_with_kept(tx, who, b, lost.head.id);
  for (auto& replica : replicas) {
    replica.stands_in = false;
    if (made.done && replica.on() != std::get<volume>(b.value).owner) tx.add(replica);
  }
  if (made.done && position && !tx.all<volume_replica>(project_id{lost.head.id.value}).empty()) {
    position->fault = file_fault::none;
    position->lineage = lineage_of(b.value);
    tx.put(*position);
  }
  return made;
}

/// Deletes the record `b.replaces`, and creates the new record. An instance that has replicas keeps
/// its id, under which the replicas are stored. A failure leaves changes behind.
outcome replace_lost_record(transaction& tx, const requestor& who, const remake_object& b) {
  const auto old = tx.get(b.replaces);
  if (!old) return refuse(errc::changed, "the object was deleted in the meantime");
  if (const auto* v = std::get_if<volume>(old.get()); v && table_of(b.value) == table::volume)
    return replace_lost_volume(tx, who, *v, b);
  auto pending = tx.row<pending_failover>({}, b.replaces.id);
  if (auto gone = handle(tx, who, erase_object{b.replaces, b.expected}); !gone.done) return gone;
  const auto* lost = std::get_if<instance>(old.get());
  const bool keeps_id = lost && !lost->holders.empty();
  auto made = create_with_kept(tx, who, b, keeps_id ? lost->head.id : object_id{});
  auto row = made.done ? tx.row<instance>(b.key.project, made.id) : std::nullopt;
  if (row && pending) {
    pending->head.id = made.id;
    put_pending_failover(tx, {pending->head, pending->lease_ms});
  }
  if (!row || !keeps_id) return made;
  row->holders = lost->holders;
  std::erase(row->holders, row->owner);
  tx.put(*row);
  return made;
}

}  // namespace

void replace_snapshots(transaction& tx, const object& of, std::vector<object> next) {
  const auto old = snapshots_of(tx, of);
  const auto find = [](const std::vector<object>& all, object_id id) {
    return std::find_if(all.begin(), all.end(),
                        [&](const object& row) { return head_of(row).id == id; });
  };
  for (const auto& row : old)
    if (find(next, head_of(row).id) == next.end()) {
      auto moved = row;
      set_home(moved, head_of(of).project);
      for (const auto& one : dependent_snapshots_of(tx, moved)) tx.erase(key_of(one));
      tx.erase(key_of(row));
    }
  for (auto& row : next) {
    const auto before = find(old, head_of(row).id);
    if (before != old.end()) {
      head_of(row) = head_of(*before);
      tx.put(std::move(row));
      continue;
    }
    head_of(row) = head_of_copy(row);
    head_of(row).id = tx.next_object();
    head_of(row).project = {head_of(of).id.value};
    bind_snapshot_volumes(tx, row);
    tx.add(std::move(row));
  }
}

outcome handle(transaction& tx, const requestor& who, const remake_object& b) {
  if (!b.key.id && b.replaces.id) {
    transaction trial(tx, tx.applied(), 0);
    trial.begin({tx.applied().value + 1}, tx.stamp_ms());
    const auto tried = replace_lost_record(trial, who, b);
    return tried.done ? replace_lost_record(tx, who, b) : tried;
  }
  if (!b.key.id) return create_with_kept(tx, who, b, {});
  const auto old = tx.get(b.key);
  if (!old) return refuse(errc::not_found, "the object was deleted in the meantime");
  if (head_of(*old).modified != b.expected)
    return refuse(errc::changed,
                  "the object was changed in the meantime; nothing was done, try again");
  if (b.replaces_kept && tx.level() >= levels::third && !are_all(tx, *old, b.value, b.kept))
    return refuse(
        errc::changed,
        "the object's snapshots were changed in the meantime; nothing was done, try again");
  object next = b.value;
  const auto where = head_of(next).project;
  head_of(next) = head_of(*old);
  head_of(next).project = where;
  if (auto* i = std::get_if<instance>(&next)) {
    i->seeded.clear();  // it gets other files
    i->claims.clear();
  }
  if (auto* v = std::get_if<volume>(&next)) v->depends_on = std::get<volume>(*old).depends_on;
  if (auto may = check_with_volumes(tx, who, *old, next); !may) return refuse(may.error());
  auto kept = b.replaces_kept ? b.kept : snapshots_of(tx, *old);
  auto all = kept;
  if (where != b.key.project)
    for (auto& row : all_of<backup>(tx, b.key.id)) all.push_back(std::move(row));
  if (auto may = check_kept(tx, who, *old, next, all); !may) return refuse(may.error());
  if (auto moved = move_dependent_volumes(tx, who, *old, where); !moved)
    return refuse(moved.error());
  if (auto* i = std::get_if<instance>(&next)) {
    record_volume_owners(tx, &std::get<instance>(*old), *i, device_source::stored);
    remember_arriving_image(tx, *i);
  }
  if (where != b.key.project) {
    for (auto& row : kept) set_home(row, where);
    for (auto& row : all_of<backup>(tx, b.key.id)) {
      set_home(row, where);
      tx.put(std::move(row));
    }
    if (tx.level() >= levels::sixth) forget_warnings(tx, std::nullopt, b.key);
    tx.erase(b.key);
    tx.add(next);
  } else {
    tx.put(next);
    after_network_change(tx, nullptr, next);
  }
  if (const auto* v = std::get_if<volume>(&next)) forget_replica_on_owner(tx, *v);
  follow_in_vaults(tx, *old, next);
  if (const auto* i = std::get_if<instance>(&next))
    warn_of_lost_protection(tx, std::get<instance>(*old), *i);
  if (b.replaces_kept || where != b.key.project) replace_snapshots(tx, next, std::move(kept));
  const std::string old_name(name_of(*old));
  if (name_of(next) == old_name || std::holds_alternative<certificate>(next))
    emit_for(tx, who, next, "updated");
  else
    emit_for(tx, who, next, "renamed", {{"old_name", old_name}});
  return done(b.key.id);
}

}  // namespace muster::state
