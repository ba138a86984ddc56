#include "actors/state/commands/drills.hpp"
#include "actors/state/commands/file_positions.hpp"
#include "actors/state/commands/first_use.hpp"
#include "actors/state/commands/notifications.hpp"
#include "actors/state/commands/protection.hpp"
#include "actors/state/commands/removal.hpp"
#include "actors/state/groups.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/instance_references.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/networks/network_changes.hpp"
#include "actors/state/references/reference_table.hpp"
#include "actors/state/restrictions/grants.hpp"
#include "actors/state/restrictions/image_usage.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/rules.hpp"
#include "actors/state/rules/applications.hpp"
#include "actors/state/rules/first_level.hpp"
#include "actors/state/rules/images.hpp"
#include "actors/state/rules/projects.hpp"
#include "actors/state/rules/vaults.hpp"
#include "actors/state/snapshot_volumes.hpp"
#include "actors/state/spreads/spreads.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/state/volume_owners.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/listed_images.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// If-Match of a command: the row must still be what the asker saw.
bool is_changed(const object& row, log_index expected) {
  return expected && head_of(row).modified != expected;
}

outcome changed_since() {
  return refuse(errc::changed, "ETag doesn't match: the object was changed meanwhile");
}

outcome missing(table where) {
  std::string noun(rules_of(where).noun);
  for (auto& c : noun)
    if (c == '-') c = ' ';
  if (!noun.empty()) noun[0] = static_cast<char>(noun[0] - 'a' + 'A');
  return refuse(errc::not_found, noun + " not found");
}

string_map context_of(transaction& state, const object& row) {
  if (const auto* i = std::get_if<instance>(&row)) {
    const auto owner = state.row<member>({}, {i->owner.value});
    const auto pool = state.level() >= levels::sixth ? root_pool_of(expand(state, *i).devices) : "";
    return {{"location", owner ? owner->name : ""},
            {"storage-pool", pool.empty() ? "default" : pool},
            {"type", i->type}};
  }
  if (const auto* i = std::get_if<image>(&row)) return {{"type", i->type}};
  if (const auto* a = std::get_if<image_alias>(&row)) {
    const auto target = state.row<image>(a->head.project, a->target);
    return {{"target", target ? target->fingerprint : ""}};
  }
  return {};
}

/// A token for the same name replaces the one before.
void cancel_older(transaction& tx, const token& next) {
  std::vector<row_key> old;
  tx.each(table::token, std::nullopt, [&](const object& o) {
    const auto& t = std::get<token>(o);
    if (t.kind == next.kind && t.name == next.name && t.kind == token_kind::join)
      old.push_back(key_of(o));
    return true;
  });
  for (const auto& key : old) tx.erase(key);
}

status may_create_token(const state_view& state, const token& t) {
  const auto info = state.only<cluster>();
  if (info && !info->fingerprint.empty() && t.fingerprint != info->fingerprint)
    return fail(errc::changed, "the cluster certificate was replaced meanwhile; try again");
  if (t.kind == token_kind::join && !t.replaces && state.find(table::member, {}, t.name))
    return fail(errc::refused, "The cluster already has a member with name: " + t.name);
  return ok();
}

void emit_token(transaction& tx, const requestor& who) {
  event e;
  e.action = "cluster-token-created";
  e.source = "/1.0/cluster/members";
  e.who = who;
  tx.emit(std::move(e));
}

status check_projects(const state_view& state, const std::vector<std::string>& projects) {
  for (const auto& name : projects)
    if (!state.find(table::project, {}, name))
      return fail(errc::not_found, "Project \"" + name + "\" not found");
  return ok();
}

/// Projects that a certificate or token names must be there.
status check_projects_named(const state_view& state, const object& row) {
  if (const auto* c = std::get_if<certificate>(&row)) return check_projects(state, c->projects);
  if (const auto* t = std::get_if<token>(&row)) return check_projects(state, t->projects);
  return ok();
}

/// What a row says, before the rules of its table.
status check_said(transaction& tx, const object& row, bool is_new) {
  if (tx.level() < levels::second) return ok();
  if (auto good = check_texts(row, is_new, tx.level()); !good) return good;
  return check_projects_named(tx, row);
}

/// What it would bring, after them.
status check_brought(transaction& tx, const requestor& who, const object* old, const object& next) {
  if (tx.level() < levels::second) return ok();
  if (auto may = check_wish(tx, who, old, next); !may) return may;
  if (auto may = check_network_change(tx, who, old, next); !may) return may;
  return tx.level() >= levels::third ? check_disks(tx, old, next) : ok();
}

/// Refuses a snapshot whose files were made on a member that no longer has the volume.
status check_snapshot_is_with_volume(transaction& tx, const object& row) {
  if (table_of(row) != table::volume_snapshot || tx.level() < levels::sixth) return ok();
  const auto parent = tx.get(parent_of(row));
  const auto& v = std::get<volume>(*parent);
  if (!tx.asked_member() || v.owner == tx.asked_member()) return ok();
  return fail(errc::conflict, "Cannot create a snapshot of storage volume \"" + v.name +
                                  "\": it was moved to another member meanwhile. Try again");
}

/// Refuses a new backup whose file was written on a member that no longer has the instance. The
/// record would name a file that the new owner does not have.
status check_backup_is_with_instance(transaction& tx, const object& row) {
  if (table_of(row) != table::backup || tx.level() < levels::seventh) return ok();
  const auto parent = parent_of(row);
  const auto source = tx.row<instance>(parent.project, parent.id);
  if (!source || !tx.asked_member() || source->owner == tx.asked_member()) return ok();
  return fail(errc::changed, "Cannot create a backup of instance \"" + source->name +
                                 "\": it was moved to another member meanwhile. Try again");
}

/// The command says how long it lives: one clock judges when that is over, the log's.
void set_end(transaction& tx, token& t) {
  if (tx.level() >= levels::second && t.expires_ms != 0 && t.expires_ms < tx.stamp_ms())
    t.expires_ms += tx.stamp_ms();
}

}  // namespace

outcome handle(transaction& tx, const requestor& who, const create_object& b) {
  if (auto here = check_backup_is_with_instance(tx, b.value); !here) return refuse(here.error());
  return create_record(tx, who, b.value, device_source::request);
}

outcome create_record(transaction& tx, const requestor& who, object row, device_source source,
                      object_id id) {
  const auto where = table_of(row);
  const auto& rules = rules_at(tx.level(), where);
  auto& head = head_of(row);
  if (const auto of = parent_of(row); of.id) {
    if (!tx.get(of)) return missing(of.where);
  } else if (head.project && !tx.row<project>({}, {head.project.value})) {
    return refuse(errc::not_found, "Project not found");
  }
  const auto namesake = is_named(where) ? tx.find(where, head.project, name_of(row)) : std::nullopt;
  if (namesake && (where != table::image || find_listed_image(tx, head.project, name_of(row))))
    return refuse(rules.taken(name_of(row)));
  if (auto good = check_said(tx, row, true); !good) return refuse(good.error());
  if (auto here = check_snapshot_is_with_volume(tx, row); !here) return refuse(here.error());
  if (rules.may_create)
    if (auto may = rules.may_create(tx, row); !may) return refuse(may.error());
  if (auto may = check_brought(tx, who, nullptr, row); !may) return refuse(may.error());
  if (auto* t = std::get_if<token>(&row)) {
    set_end(tx, *t);
    if (auto may = may_create_token(tx, *t); !may) return refuse(may.error());
    cancel_older(tx, *t);
    if (t->kind == token_kind::join) emit_token(tx, who);
  }
  if (auto numbered = assign_id_and_numbers(tx, nullptr, row); !numbered)
    return refuse(numbered.error());
  if (id) head.id = id;
  bind_snapshot_volumes(tx, row);
  if (auto* pool = std::get_if<storage_pool>(&row))
    pool->stores_own_instances =
        pool->name == "default" && supports(tx.level(), feature::default_pool_storage);
  if (auto* i = std::get_if<instance>(&row)) {  // a copy has what its source had
    i->holders.clear();
    i->seeded.clear();
    i->lost.clear();
    i->claims.clear();
    i->resume = power::stopped;
    resolve_origin(tx, nullptr, *i);
    remember_arriving_image(tx, *i);
    record_volume_owners(tx, nullptr, *i, source);
  }
  if (auto* v = std::get_if<volume>(&row)) v->depends_on = {};
  settle_spread(tx, nullptr, row);
  if (namesake) {  // a deleted image that was kept for failovers
    const row_key replaced{where, head.project, *namesake};
    forget_warnings(tx, std::nullopt, replaced);
    tx.erase(replaced);
  }
  tx.add(row);
  if (std::holds_alternative<project>(row)) settle_default_profile(tx, nullptr, row);
  if (const auto verb = verb_of(nullptr, row); !verb.empty())
    emit_for(tx, who, row, verb, context_of(tx, row));
  return done(head.id);
}

outcome handle(transaction& tx, const requestor& who, const replace_object& b) {
  object next = b.value;
  const auto key = key_of(next);
  const auto& rules = rules_at(tx.level(), key.where);
  const auto old = tx.get(key);
  if (!old || rules.collection.empty()) return missing(key.where);
  if (is_changed(*old, b.expected)) return changed_since();
  if (name_of(*old) != name_of(next))
    return refuse(errc::bad_request, "a name is changed by a rename, not by an update");
  if (rules.keep) rules.keep(*old, next);
  if (auto good = check_said(tx, next, false); !good) return refuse(good.error());
  if (rules.may_replace)
    if (auto may = rules.may_replace(tx, *old, next); !may) return refuse(may.error());
  head_of(next) = head_of(*old);
  if (auto* pool = std::get_if<storage_pool>(&next))
    pool->stores_own_instances = std::get<storage_pool>(*old).stores_own_instances;
  if (auto may = check_brought(tx, who, old.get(), next); !may) return refuse(may.error());
  if (auto numbered = assign_id_and_numbers(tx, old.get(), next); !numbered)
    return refuse(numbered.error());
  settle_spread(tx, old.get(), next);
  if (auto* i = std::get_if<instance>(&next)) {
    resolve_origin(tx, &std::get<instance>(*old), *i);
    record_volume_owners(tx, &std::get<instance>(*old), *i, device_source::request);
    advance_detached_volumes(tx, std::get<instance>(*old), i);
    if (i->wanted != power::stopped) record_first_use(tx, *i);
  }
  if (std::holds_alternative<project>(next)) settle_default_profile(tx, old.get(), next);
  tx.put(next);
  if (const auto* i = std::get_if<instance>(&next))
    warn_of_lost_protection(tx, std::get<instance>(*old), *i);
  if (const auto* p = std::get_if<profile>(&next)) record_first_use(tx, *p);
  after_network_change(tx, old.get(), next);
  if (const auto verb = verb_of(old.get(), next); !verb.empty()) emit_for(tx, who, next, verb);
  const auto is_ready = [](const object& row) {
    const auto* i = std::get_if<instance>(&row);
    return i && value_in(i->config, "volatile.last_state.ready") == "true";
  };
  if (tx.level() >= levels::sixth && is_ready(next) && !is_ready(*old))
    emit_for(tx, who, next, "ready");
  return done(key.id);
}

outcome handle(transaction& tx, const requestor& who, const erase_object& b) {
  const auto row = tx.get(b.key);
  if (!row) return missing(b.key.where);
  if (is_changed(*row, b.expected)) return changed_since();
  if (const auto* drill = std::get_if<drill_result>(row.get()))
    return erase_drill_result(tx, *drill);
  const auto& rules = rules_at(tx.level(), b.key.where);
  if (rules.may_erase)
    if (auto may = rules.may_erase(tx, *row); !may) return refuse(may.error());
  if (auto may = check_network_deletion(tx, who, *row); !may) return refuse(may.error());
  if (is_listed(*row)) emit_for(tx, who, *row, "deleted");
  if (const auto* grant = std::get_if<access_grant>(row.get())) emit_grant_reset(tx, who, *grant);
  if (const auto* i = std::get_if<instance>(row.get())) {
    for (const auto& v : volumes_deleted_with(tx, *i)) erase_kept_volume(tx, v);
    advance_detached_volumes(tx, *i, nullptr);
  }
  for (const auto& one : dependent_snapshots_of(tx, *row)) {
    emit_for(tx, who, one, "deleted");
    tx.erase(key_of(one));
  }
  if (const auto* i = std::get_if<image>(row.get())) remember_deleted_image(tx, *i);
  erase_dependents(tx, *row);
  leave_over(tx, *row);
  if (auto kept = image_kept_after_deletion(tx, *row))
    tx.put(*std::move(kept));
  else
    tx.erase(b.key);
  return done(b.key.id);
}

namespace {

void rename_in_disk_devices(transaction& tx, const volume& old, const std::string& name) {
  const auto rename = [&](device_map& devices) {
    bool is_changed = false;
    for (auto& [key, device] : devices)
      if (value_in(device, "pool") == pool_name(tx, old) &&
          volume_in(value_in(device, "source")) == old.name) {
        device["source"].replace(0, old.name.size(), name);
        is_changed = true;
      }
    return is_changed;
  };
  if (supports(tx.level(), feature::volume_identities))
    for (auto& snapshot : snapshots_taken_with(tx, old))
      if (rename(snapshot.was.devices)) tx.put(snapshot);
  if (is_unused_namesake(tx, old)) return;  // the profiles go on naming the other volumes
  for (auto& user : users_of_volume(tx, old)) {
    auto* const i = std::get_if<instance>(&user);
    rename(i ? i->devices : std::get<profile>(user).devices);
    tx.put(user);
    if (!i) continue;
    for (auto& snapshot : tx.all<instance_snapshot>(project_id{i->head.id.value}))
      if (rename(snapshot.was.devices)) tx.put(snapshot);
  }
}

}  // namespace

outcome handle(transaction& tx, const requestor& who, const rename_object& b) {
  const auto old = tx.get(b.key);
  if (!old) return missing(b.key.where);
  const auto& rules = rules_at(tx.level(), b.key.where);
  if (rules.check_name)
    if (auto good = rules.check_name(b.name); !good) return refuse(good.error());
  if (rules.may_rename)
    if (auto may = rules.may_rename(tx, *old, b.name); !may) return refuse(may.error());
  if (tx.find(b.key.where, b.key.project, b.name))
    return refuse(errc::conflict, "Name \"" + b.name + "\" already in use");
  const std::string old_name(name_of(*old));
  object row = *old;
  const bool renamed = std::visit(
      [&](auto& r) {
        if constexpr (requires { r.name; } &&
                      !std::is_same_v<std::decay_t<decltype(r)>, certificate>) {
          r.name = b.name;
          return true;
        }
        return false;
      },
      row);
  if (!renamed) return refuse(errc::bad_request, "objects of this kind have no name to change");
  if (tx.level() >= levels::third && std::holds_alternative<instance>(row))
    if (auto tied = check_instance_references(tx, old.get(), row); !tied)
      return refuse(tied.error());
  if (auto* const i = std::get_if<instance>(&row); i && tx.level() >= levels::second)
    i->config.try_emplace(due_templates_key, "rename");
  auto of_volumes = dependent_snapshots_of(tx, *old);
  if (!dependent_snapshots_of(tx, row).empty())
    return refuse(errc::conflict,
                  "A dependent volume has a leftover snapshot \"" + b.name + "\": delete it first");
  for (auto& one : of_volumes) {
    one.name = b.name;
    tx.put(one);
  }
  settle_spread(tx, old.get(), row);
  if (const auto* p = std::get_if<profile>(old.get())) rename_in_backends(tx, *p, b.name);
  if (const auto* v = std::get_if<volume>(old.get()); v && tx.level() >= levels::sixth)
    rename_in_disk_devices(tx, *v, b.name);
  tx.put(row);
  if (std::holds_alternative<cluster_group>(row)) rename_in_members(tx, old_name, b.name);
  if (std::holds_alternative<project>(row)) {
    rename_project(tx, old_name, b.name);
    rename_project_in_targets(tx, old_name, b.name);
  }
  if (const auto* p = std::get_if<profile>(&row)) rename_profile(tx, *p, old_name);
  follow_rename(tx, *old, row);
  follow_in_vaults(tx, *old, row);
  emit_for(tx, who, row, "renamed", {{"old_name", old_name}});
  return done(b.key.id);
}

void change(string_map& config, const string_map& changes) {
  for (const auto& [key, value] : changes) {
    if (value.empty())
      config.erase(key);
    else
      config[key] = value;
  }
}

namespace {

/// Volumes that a member is to use must be there. Older builds have kept any.
status check_volumes(const transaction& tx, const set_config& b) {
  const auto level = tx.only<cluster>().value_or(cluster{}).level;
  if (level < levels::second) return ok();
  for (const auto key : volume_keys) {
    const auto value = value_in(b.own_changes, std::string(key));
    if (value.empty()) continue;
    const auto v = volume_for_server(tx, b.own_of, value);
    const auto why = "Failed validation of \"" + std::string(key) + "\": ";
    if (!v) return fail(v.error().code, why + v.error().detail);
    if (level >= levels::third && !users_of_volume(tx, *v).empty())
      return fail(errc::bad_request, why + "Storage volume is used by instances or profiles");
  }
  return ok();
}

/// Returns whether a member only records its lease, its loss or its PKI files, which no user has
/// configured.
bool is_bookkeeping(const set_config& b) {
  return b.changes.empty() && !b.own_changes.empty() &&
         std::ranges::all_of(b.own_changes, [](const auto& item) {
           return item.first.starts_with("volatile.healing.") ||
                  item.first.starts_with("volatile.pki.");
         });
}

}  // namespace

outcome handle(transaction& tx, const requestor& who, const set_config& b) {
  auto row = tx.only<server_config>().value_or(server_config{});
  row.head.id = {1};
  if (b.expected && row.head.modified != b.expected) return changed_since();
  for (const auto* changes : {&b.changes, &b.own_changes})
    if (auto good = text_rules::check_config(*changes, tx.level() >= levels::sixth);
        !good && tx.level() >= levels::second)
      return refuse(good.error());
  if (!b.own_changes.empty()) {
    auto owner = tx.row<member>({}, {b.own_of.value});
    if (!owner) return missing(table::member);
    if (auto good = check_volumes(tx, b); !good) return refuse(good.error());
    change(owner->own_config, b.own_changes);
    tx.put(*owner);
  }
  const auto before = row.config;
  change(row.config, b.changes);
  tx.put(row);
  if (tx.level() >= levels::sixth && is_bookkeeping(b)) return done(row.head.id);
  if (tx.level() >= levels::sixth && !logging_target_names(b.changes).empty())
    update_delivery_cursors(tx, before, row.config);
  event e;
  e.action = "config-updated";
  e.source = "/1.0";
  e.who = who;
  tx.emit(std::move(e));
  return done(row.head.id);
}

}  // namespace muster::state
