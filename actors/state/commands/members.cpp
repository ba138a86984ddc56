#include "actors/state/cluster/pending_failovers.hpp"
#include "actors/state/commands/file_positions.hpp"
#include "actors/state/commands/removal.hpp"
#include "actors/state/commands/shared_owners.hpp"
#include "actors/state/groups.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/networks/network_changes.hpp"
#include "actors/state/references/kept_instances.hpp"
#include "actors/state/references/reference_table.hpp"
#include "actors/state/rules.hpp"
#include "actors/state/spreads/spreads.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/row_scopes.hpp"
#include "schemas/spread.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// @param pool of the root disk; empty: it has none
void add_project(transaction& tx, const std::string& pool) {
  project p;
  p.head.id = tx.next_object();
  p.name = "default";
  p.description = "Default Incus project";
  for (const char* feature :
       {"images", "networks", "networks.zones", "profiles", "storage.buckets", "storage.volumes"})
    p.config[std::string("features.") + feature] = "true";
  tx.put(p);

  profile common;
  common.head.id = tx.next_object();
  common.head.project = {p.head.id.value};
  common.name = "default";
  common.description = "Default Incus profile";
  if (!pool.empty()) common.devices["root"] = {{"path", "/"}, {"pool", pool}, {"type", "disk"}};
  tx.put(common);
}

void add_pool(transaction& tx, const std::string& name) {
  storage_pool pool;
  pool.head.id = tx.next_object();
  pool.name = name;
  pool.driver = "dir";
  tx.put(pool);
}

void add_group(transaction& tx) {
  auto g = default_group();
  g.head.id = tx.next_object();
  tx.put(g);
}

void emit_cluster(transaction& tx, const requestor& who, std::string action, std::string source) {
  event e;
  e.action = std::move(action);
  e.source = std::move(source);
  e.who = who;
  tx.emit(std::move(e));
}

status check_witness(const state_view& s, const join_member& b, member_id replaced) {
  if (!b.config.empty())
    return fail(errc::bad_request,
                "A witness has no storage pools or networks: leave out their keys");
  if (replaced && !is_witness(s, replaced))
    return fail(errc::bad_request, "A witness cannot replace a server: remove the server first");
  return ok();
}

/// Gives a replacement what an operator has set on the replaced member.
void inherit_settings(const state_view& s, member_id old, member& successor) {
  const auto gone = s.row<member>({}, {old.value});
  if (!gone || gone->is_witness != successor.is_witness) return;
  successor.description = gone->description;
  successor.failure_domain = gone->failure_domain;
  successor.config = gone->config;
  successor.groups = gone->groups;
  successor.roles = gone->roles;
}

/// The position stays, so that a recovery can tell whether the files that it finds are older.
void erase_dependents_but_position(transaction& tx, const object& row) {
  const auto stored = tx.row<file_position>({}, head_of(row).id);
  erase_dependents(tx, row);
  if (stored) tx.put(file_position{.head = stored->head, .position = stored->position});
}

/// Keeps the record of a volume, for `incus admin recover` or as evidence of the loss.
void keep_lost_volume(transaction& tx, volume v, const member& successor) {
  v.owner = successor.id();
  tx.put(v);
  mark_volume_lost(tx, v, "Its server, " + successor.name + ", was replaced.");
}

/// Keeps the records of the backups that the member stores for the instances of other members.
void pass_backups_on(transaction& tx, member_id old, member_id successor) {
  for (auto& stored : tx.all<backup>()) {
    if (stored.stored_on != old) continue;
    stored.stored_on = successor;
    tx.put(stored);
  }
}

/// The successor may or may not have the old member's disk. The records of that member's instances
/// and volumes stay without files, until `incus admin recover` finds the files.
void take_the_place_of(transaction& tx, member_id old, const member& successor) {
  const auto fresh = successor.id();
  const auto lost = by_id(table::member, old);
  const auto gone = tx.row<member>({}, {old.value});
  const bool keeps_records = supports(tx.level(), feature::surviving_disks);
  // At the same address, musterd does not start while the old member's instances run.
  if (gone && gone->address != successor.address) begin_pending_failovers(tx, *gone, false);
  reassign_shared_objects(tx, old, fresh);
  if (gone) keep_replicated_instances(tx, *gone);
  if (keeps_records) pass_backups_on(tx, old, fresh);
  if (keeps_records) pass_replicas_on(tx, old, fresh);
  for (auto i : tx.referring<instance>(lost)) {
    const auto pending = tx.row<pending_failover>({}, i.head.id);
    const auto backups = keeps_records ? tx.all<backup>(within(i)) : std::vector<backup>{};
    erase_dependents_but_position(tx, i);  // their files are lost, too
    for (const auto& stored : backups)
      if (stored.stored_on != fresh) tx.add(stored);
    if (pending) tx.put(*pending);
    i.tree.clear();
    i.carried = 0;
    i.seeded.clear();
    std::erase(i.holders, fresh);
    i.owner = fresh;
    i.claims.clear();
    ++i.generation;
    i.wanted = i.resume = power::stopped;
    i.status = instance_status::error;
    tx.put(i);
  }
  for (const auto& v : tx.referring<volume>(lost)) {
    erase_dependents_but_position(tx, v);
    if (keeps_records)
      keep_lost_volume(tx, v, successor);
    else
      tx.erase(key_of(v));
  }
  for (auto i : tx.referring<image>(lost)) {
    std::erase(i.locations, old);
    tx.put(i);
  }
  forget_parts(tx, old);
  if (gone) release_member(tx, *gone, &successor);
  if (gone) remember_removed(tx, "the server that took its place", *gone, true);
  tx.erase({table::member, {}, {old.value}});
  tx.erase({table::member_standing, {}, {old.value}});
}

}  // namespace

outcome handle(transaction& tx, const requestor& who, const bootstrap& b) {
  if (tx.only<cluster>()) return refuse(errc::conflict, "the log already belongs to a cluster");
  cluster row;
  row.head.id = {1};
  row.uuid = b.uuid;
  row.epoch_random = b.epoch_random;
  row.enabled = b.enabled;
  row.certificate = b.cluster_certificate;
  row.level = b.level;
  tx.put(row);
  if (b.level >= levels::second) tx.number_events();
  if (b.level >= levels::sixth) migrate_networks(tx);
  server_config config;
  config.head.id = {1};
  tx.put(config);
  member first = b.first;
  first.head = {};
  first.head.id = {tx.next_member().value};
  tx.put(first);
  const std::string pool = b.level < levels::second ? "default" : "";  // the first release has one
  add_project(tx, pool);
  if (!pool.empty()) add_pool(tx, pool);
  add_group(tx);
  if (b.enabled) emit_cluster(tx, who, "cluster-enabled", "/1.0/cluster/" + first.name);
  return done(first.head.id);
}

outcome handle(transaction& tx, const requestor& who, const turn_member& b) {
  auto row = tx.row<member>({}, {b.who.value});
  if (!row) return refuse(errc::not_found, "Cluster member not found");
  if (row->state != b.from)
    return refuse(errc::changed, "the member's state was changed meanwhile");
  row->state = b.to;
  tx.put(*row);
  const bool was_lost = tx.level() >= levels::sixth && is_lost(*row);
  // The plan of an evacuation that a failure has interrupted stays until the member is back.
  if (b.to != member_state::evacuating && !was_lost)
    if (const auto plan = tx.row<evacuation_plan>({}, row->head.id)) tx.erase(key_of(*plan));
  if (b.to == member_state::evacuated && (was_lost || b.from == member_state::created))
    emit_for(tx, who, *row, "healed");
  else if (b.to == member_state::evacuated && b.from == member_state::evacuating)
    emit_for(tx, who, *row, "evacuated");
  if (b.to == member_state::created &&
      (b.from == member_state::restoring || b.from == member_state::returned))
    emit_for(tx, who, *row, "restored");
  return done(row->head.id);
}

outcome handle(transaction& tx, const requestor& who, const enable_cluster& b) {
  auto row = tx.only<cluster>();
  if (!row) return refuse(errc::refused, "the log is empty");
  if (row->enabled) return refuse(errc::bad_request, "This server is already clustered");
  auto members = tx.all<member>();
  if (members.size() != 1)
    return refuse(errc::refused, "Inconsistent state: found leftover members");
  row->enabled = true;
  row->certificate = b.cluster_certificate;
  tx.put(*row);
  auto first = members.front();
  first.name = b.name;
  first.address = b.address;
  tx.put(first);
  emit_cluster(tx, who, "cluster-enabled", "/1.0/cluster/" + b.name);
  return done(first.head.id);
}

outcome handle(transaction& tx, const requestor& who, const join_member& b) {
  const auto members = tx.all<member>();
  for (const auto& m : members)
    if (m.fingerprint == b.value.fingerprint && m.join_secret_hash == b.secret_hash)
      return done(m.head.id);  // repeated after a lost answer
  const auto info = tx.only<cluster>();
  if (!info || !info->enabled) return refuse(errc::refused, "Clustering isn't enabled");
  std::optional<token> ticket;
  for (auto& t : tx.all<token>())
    if (t.kind == token_kind::join && t.secret_hash == b.secret_hash) ticket = t;
  if (!ticket) return refuse(errc::forbidden, "No matching cluster join operation found");
  if (ticket->expires_ms && ticket->expires_ms <= tx.stamp_ms())
    return refuse(errc::forbidden, "Token has expired");
  if (tx.level() < levels::seventh && !ticket->claimed_by.empty() &&
      ticket->claimed_by != b.value.fingerprint)
    return refuse(errc::forbidden, "The join token is in use by another server");
  if (ticket->name != b.value.name)
    return refuse(errc::bad_request, "The join token was made for a member named \"" +
                                         ticket->name + "\", not \"" + b.value.name + "\"");
  for (const auto& m : members) {
    if (m.id() == ticket->replaces) continue;
    if (m.name == b.value.name)
      return refuse(errc::conflict, "The cluster already has a member with name: " + m.name);
    if (m.address == b.value.address)
      return refuse(errc::conflict, "The cluster already has a member with address: " + m.address);
    if (m.fingerprint == b.value.fingerprint)
      return refuse(errc::conflict, "The cluster already has a member with this certificate");
  }
  const auto keys = ticket->replaces && tx.level() >= levels::sixth
                        ? with_inherited_keys(tx, ticket->replaces, b.config)
                        : b.config;
  if (auto good =
          b.value.is_witness ? check_witness(tx, b, ticket->replaces) : check_member_keys(tx, keys);
      !good)
    return refuse(good.error());
  if (ticket->replaces)
    if (auto may = check_instances_can_be_kept(tx, ticket->replaces); !may)
      return refuse(may.error());
  tx.erase(key_of(*ticket));
  member row = b.value;
  row.head = {};
  row.head.id = {tx.next_member().value};
  row.join_secret_hash = b.secret_hash;
  if (ticket->replaces && tx.level() >= levels::seventh)
    inherit_settings(tx, ticket->replaces, row);
  if (ticket->replaces) take_the_place_of(tx, ticket->replaces, row);
  if (const auto was = tx.find(table::removed_member, {}, row.fingerprint))
    forget_removed(tx, {table::removed_member, {}, *was});
  tx.put(row);
  if (!row.is_witness) (void)spread_to(tx, row.id(), keys).ok();  // checked above
  emit_for(tx, who, row, "added");
  return done(row.head.id);
}

outcome handle(transaction& tx, const requestor& who, const note_member& b) {
  const auto row = tx.row<member>({}, {b.about.value});
  if (!row) return refuse(errc::not_found, "Cluster member not found");
  emit_for(tx, who, *row, b.condemned ? "condemned" : "reseeded");
  return done(row->head.id);
}

}  // namespace muster::state
