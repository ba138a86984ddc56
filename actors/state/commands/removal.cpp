#include "actors/state/commands/removal.hpp"

#include "actors/state/cluster/event_shares.hpp"
#include "actors/state/cluster/pending_failovers.hpp"
#include "actors/state/commands/shared_owners.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/log_rules.hpp"
#include "actors/state/references/kept_instances.hpp"
#include "actors/state/references/reference_table.hpp"
#include "actors/state/references/volume_replicas.hpp"
#include "actors/state/restrictions/grants.hpp"
#include "actors/state/rules/projects.hpp"
#include "actors/state/spreads/spreads.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/state/volume_owners.hpp"
#include "schemas/applications.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>

namespace muster::state {

void erase_kept_volume(transaction& tx, const volume& v) {
  emit_for(tx, automatic_requestor(), v, "deleted");
  erase_dependents(tx, v);
  tx.erase(key_of(v));
}

void release_kept_volume(transaction& tx, const volume& v) {
  const auto is_recovered = [&] {
    return std::ranges::any_of(tx.all<volume>(v.head.project), [&](const volume& other) {
      return other.uuid == v.uuid && other.head.id != v.head.id;
    });
  };
  if (is_recovered() ||
      !keep_volume_for_promotion(tx, v, {}, "Its server was removed, and no instance has it now."))
    erase_kept_volume(tx, v);
}

void erase_dependents(transaction& tx, const object& row) {
  if (const auto* gone = std::get_if<instance>(&row)) {
    forget_volume_owner(tx, *gone);
    for (const auto& v : kept_volumes_of(tx, *gone)) release_kept_volume(tx, v.row);
  }
  std::vector<row_key> keys;
  const auto collect = [&](const object& o) {
    keys.push_back(key_of(o));
    return true;
  };
  if (std::holds_alternative<image>(row))
    tx.each(table::image_alias, head_of(row).project, [&](const object& o) {
      return std::get<image_alias>(o).target != head_of(row).id || collect(o);
    });
  if (std::holds_alternative<project>(row)) {
    tx.each(table::profile, project_id{head_of(row).id.value}, collect);
    for (const auto& profile_key : std::vector(keys))
      tx.each(table::application_revision, project_id{profile_key.id.value}, collect);
    for (const auto& i : tx.all<image>(project_id{head_of(row).id.value}))
      if (i.is_deleted) keys.push_back(key_of(i));
    forget_project(tx, name_of(row));
    erase_event_share(tx, {head_of(row).id.value});
  }
  if (const auto* gone = std::get_if<profile>(&row)) forget_profile(tx, *gone);
  const project_id within{head_of(row).id.value};
  if (std::holds_alternative<instance>(row)) {
    for (const auto where : {table::instance_snapshot, table::backup, table::drill_result})
      tx.each(where, within, collect);
    for (const auto& key :
         tx.referrers(by_id(table::instance, head_of(row).id), table::network_lease))
      keys.push_back(key);
  }
  if (std::holds_alternative<network>(row))
    for (const auto where :
         {table::network_lease, table::network_forward, table::load_balancer, table::network_peer})
      tx.each(where, within, collect);
  if (std::holds_alternative<network_zone>(row)) tx.each(table::zone_record, within, collect);
  if (std::holds_alternative<volume>(row))
    for (const auto where : {table::volume_snapshot, table::volume_replica})
      tx.each(where, within, collect);
  if (std::holds_alternative<instance>(row) || std::holds_alternative<volume>(row))
    for (const auto where : {table::file_position, table::pending_failover})
      if (const row_key key{where, {}, head_of(row).id}; tx.get(key)) keys.push_back(key);
  if (std::holds_alternative<vault>(row)) tx.each(table::vault_note, within, collect);
  if (std::holds_alternative<profile>(row)) tx.each(table::application_revision, within, collect);
  const auto* one = std::get_if<instance>(&row);
  if ((std::holds_alternative<vault>(row) || std::holds_alternative<profile>(row) ||
       (one && is_application(one->config))) &&
      tx.only<cluster>().value_or(cluster{}).level >= levels::fifth)  // earlier builds keep them
    forget_warnings(tx, std::nullopt, key_of(row));
  if (tx.level() >= levels::sixth) {
    erase_roles_of(tx, row);
    forget_warnings(tx, std::nullopt, key_of(row));
    for (const auto& key : keys) forget_warnings(tx, std::nullopt, key);
  }
  for (const auto& key : keys) tx.erase(key);
}

bool is_only_at(const image& i, member_id where) {
  return i.locations.size() == 1 && i.locations.front() == where;
}

namespace {

std::string joined(const std::vector<std::string>& all) {
  std::string text;
  for (const auto& one : all) text += (text.empty() ? "" : ", ") + one;
  return text;
}

}  // namespace

status check_holds_nothing(const state_view& state, member_id who) {
  std::vector<std::string> instances;
  std::vector<std::string> images;
  const auto it = by_id(table::member, who);
  for (const auto& i : state.referring<instance>(it)) instances.push_back(i.name);
  for (const auto& i : state.referring<image>(it))
    if (is_only_at(i, who)) images.push_back(i.fingerprint);
  std::vector<std::string> volumes;
  for (const auto& v : state.referring<volume>(it)) volumes.push_back(v.name);
  if (!instances.empty())
    return fail(errc::refused, "Node still has the following instances: " + joined(instances));
  if (!images.empty())
    return fail(errc::refused, "Node still has the following images: " + joined(images));
  if (!volumes.empty())
    return fail(errc::refused, "Node still has the following custom volumes: " + joined(volumes));
  std::vector<std::string> backups;
  for (const auto& stored : state.all<backup>())
    if (const auto of = stored.stored_on == who ? state.get(parent_of(stored)) : nullptr)
      backups.push_back(std::string(name_of(*of)) + "/" + stored.name);
  if (!backups.empty())
    return fail(errc::refused, "Node still has the following instance backups: " + joined(backups) +
                                   ". Export and delete them first");
  return ok();
}

namespace {

void erase_whole(transaction& tx, const requestor& by, const object& row) {
  if (tx.level() < levels::second) erase_dependents(tx, row);  // the order is part of the digest
  emit_for(tx, by, row, "deleted");
  erase_dependents(tx, row);
  tx.erase(key_of(row));
}

/// Instances and volumes of the member, images only there and their aliases go; of others it is
/// forgotten.
void erase_what_it_held(transaction& tx, const requestor& by, member_id who) {
  const auto it = by_id(table::member, who);
  for (const auto& i : tx.referring<instance>(it)) erase_whole(tx, by, i);
  for (const auto& v : tx.referring<volume>(it)) erase_whole(tx, by, v);
  for (auto i : tx.referring<image>(it)) {
    if (is_only_at(i, who)) {
      erase_whole(tx, by, i);
    } else {
      std::erase(i.locations, who);
      tx.put(i);
    }
  }
}

/// What it has asked before is not waited for any more.
void erase_requests(transaction& tx, member_id who) {
  std::vector<row_key> keys;
  tx.each(table::seen_request, project_id{who.value}, [&](const object& row) {
    keys.push_back(key_of(row));
    return true;
  });
  for (const auto& key : keys) tx.erase(key);
  tx.erase({table::proposer, {}, {who.value}});
}

}  // namespace

void forget_removed(transaction& tx, const row_key& removed) {
  if (supports(tx.level(), feature::surviving_disks)) forget_warnings(tx, std::nullopt, removed);
  tx.erase(removed);
}

void remember_removed(transaction& tx, const std::string& by, const member& m, bool force) {
  auto known = tx.all<removed_member>();
  for (std::size_t i = 0; known.size() - i >= log_rules::removed_kept; ++i)
    forget_removed(tx, key_of(known[i]));
  removed_member row;
  row.head.id = m.head.id;
  row.fingerprint = m.fingerprint;
  row.name = m.name;
  row.address = m.address;
  row.forced = force;
  row.by = by;
  tx.put(row);
}

outcome handle(transaction& tx, const requestor& who, const remove_member& b) {
  const auto m = tx.row<member>({}, {b.who.value});
  if (!m) return refuse(errc::not_found, "Cluster member not found");
  if (tx.all<member>().size() == 1)
    return refuse(errc::refused, "Member is the only member in the cluster");
  if (!m->is_witness && hosting_members(tx).size() == 1)
    return refuse(errc::refused,
                  "Cannot remove the last server of the cluster: remove the witnesses first");
  if (!b.force)
    if (auto empty = check_holds_nothing(tx, b.who); !empty) return refuse(empty.error());
  if (auto may = check_instances_can_be_kept(tx, b.who); !may) return refuse(may.error());
  begin_pending_failovers(tx, *m, true);
  reassign_shared_objects(tx, m->id());
  const auto kept = keep_replicated_instances(tx, *m);
  erase_what_it_held(tx, who, b.who);
  release_member(tx, *m, nullptr);
  erase_requests(tx, b.who);
  forget_parts(tx, b.who);
  remember_removed(tx, who.username, *m, b.force);
  tx.erase({table::member_standing, {}, m->head.id});
  emit_for(tx, who, *m, "removed",
           kept.empty() ? string_map{} : string_map{{"kept_instances", kept}});
  tx.erase(key_of(*m));
  return done(m->head.id);
}

outcome handle(transaction& tx, const requestor& who, const relocate_member& b) {
  auto m = tx.row<member>({}, {b.who.value});
  if (!m) return refuse(errc::not_found, "Cluster member not found");
  if (m->address == b.address) return done(m->head.id);
  for (const auto& other : tx.all<member>())
    if (other.address == b.address)
      return refuse(errc::conflict, "The cluster already has a member with address: " + b.address);
  const auto old = std::exchange(m->address, b.address);
  tx.put(*m);
  emit_for(tx, who, *m, "updated", {{"old_address", old}});
  return done(m->head.id);
}

}  // namespace muster::state
