#include "actors/state/commands/first_use.hpp"
#include "actors/state/commands/moved_volumes.hpp"
#include "actors/state/commands/ownership.hpp"
#include "actors/state/commands/protection.hpp"
#include "actors/state/commands/remaking.hpp"
#include "actors/state/device_claims.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/live_pool_moves.hpp"
#include "actors/state/log_rules.hpp"
#include "actors/state/networks/network_changes.hpp"
#include "actors/state/references/volume_replicas.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/restrictions/volatile_keys.hpp"
#include "actors/state/rules.hpp"
#include "actors/state/snapshot_volumes.hpp"
#include "actors/state/undelivered.hpp"
#include "actors/state/volume_owners.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"

#include <algorithm>

namespace muster::state {

namespace {

std::optional<instance> find_instance(const transaction& tx, const row_key& key) {
  if (key.where != table::instance) return std::nullopt;
  return tx.row<instance>(key.project, key.id);
}

outcome no_instance() { return refuse(errc::not_found, "Instance not found"); }

bool is_among(const std::vector<member_id>& all, member_id one) {
  return std::find(all.begin(), all.end(), one) != all.end();
}

}  // namespace

outcome handle(transaction& tx, const requestor& who, const move_instance& b) {
  auto row = find_instance(tx, b.key);
  if (!row) return no_instance();
  const auto target = tx.row<member>({}, {b.owner.value});
  if (!target) return refuse(errc::not_found, "Cluster member not found");
  if (row->owner == b.owner)
    return refuse(errc::bad_request, "Requested target server is the same as current server");
  if (!dependent_volumes_of(tx, *row).empty())
    return refuse(
        errc::bad_request,
        "The instance cannot be recreated on another member without its dependent volumes");
  if (const auto why = volume_swap_obstacle(tx, *row, b.owner); !why.empty())
    return refuse(errc::conflict, "The instance cannot go to " + target->name + ": " + why);
  if (b.lost_generation != 0 && tx.level() >= levels::third) {
    if (auto lost = check_lost(tx, *row, b.lost_generation); !lost) return refuse(lost.error());
    if (!may_receive(*target)) return refuse(errc::unavailable, "Cluster member is evacuated");
    row->status = instance_status::creating;
    resume_intent(tx, *row);
    // The snapshots stay with the former files, which the lost member then keeps for a week.
    if (supports(tx, feature::recreation_with_snapshots) &&
        !tx.all<instance_snapshot>(within(*row)).empty()) {
      replace_snapshots(tx, *row, {});
      row->lost.push_back(row->generation);
      if (row->lost.size() > log_rules::lost_kept) row->lost.erase(row->lost.begin());
    }
  }
  const auto origin = origin_of_move(tx, row->owner, b.lost_generation != 0);
  change_owner(tx, *row, b.owner);
  row->tree.clear();  // its files stay behind
  row->carried = 0;
  tx.put(*row);
  emit_for(tx, who, *row, "migrated", origin);
  return done(row->head.id);
}

outcome handle(transaction& tx, const requestor& who, const carry_instance& b) {
  auto row = find_instance(tx, b.key);
  if (!row) return no_instance();
  const auto target = tx.row<member>({}, {b.owner.value});
  if (!target) return refuse(errc::not_found, "Cluster member not found");
  if (tx.level() >= levels::third && !may_receive(*target))
    return refuse(errc::unavailable, "Cluster member is evacuated");
  const bool may_run = tx.level() >= levels::fifth && is_machine(*row);  // its memory goes along
  if (row->head.modified != b.expected || row->owner == b.owner ||
      (row->wanted != power::stopped && !may_run))
    return refuse(errc::changed, "the instance was changed while its files were being transferred");
  if (may_run && tx.level() >= levels::sixth && row->config.contains(move_pool_key)) {
    const object before = *row;
    *row = with_pool_after_move(tx, *row);
    if (auto may = check_wish(tx, who, &before, *row); !may) return refuse(may.error());
  }
  if (const auto why = volume_swap_obstacle(tx, *row, b.owner); !why.empty())
    return refuse(errc::conflict, "The instance cannot go to " + target->name + ": " + why);
  if (auto go = move_volumes_with_instance(tx, who, *row, b.owner, b.volumes, false); !go)
    return refuse(go.error());
  if (row->carried == 0) row->carried = row->generation;
  // Who had a replica and gets the instance leaves its place to the one that has nearly all of it.
  std::replace(row->holders.begin(), row->holders.end(), b.owner, row->owner);
  const auto origin = origin_of_move(tx, row->owner, false);
  change_owner(tx, *row, b.owner);
  row->status = instance_status::creating;
  tx.put(*row);
  emit_for(tx, who, *row, "migrated", origin);
  return done(row->head.id);
}

outcome handle(transaction& tx, const requestor&, const place_replicas& b) {
  auto row = find_instance(tx, b.key);
  if (!row) return no_instance();
  if (row->generation != b.generation || awaits_promotion(*row))
    return refuse(errc::changed, "the instance was moved to another member in the meantime");
  // Until somebody has chosen, any replica may be the newest copy.
  if (!check_nothing_held(tx, *row))
    return refuse(errc::changed, "the instance's files and their record disagree");
  for (const auto id : b.holders)
    if (id == row->owner || !tx.row<member>({}, {id.value}))
      return refuse(errc::bad_request,
                    "the replicas of an instance must be on other cluster members");
  release_volume_replicas(tx, *row, b.holders);
  row->holders = b.holders;
  std::erase_if(row->seeded, [&](member_id id) { return !is_among(b.holders, id); });
  tx.put(*row);
  return done(row->head.id);
}

outcome handle(transaction& tx, const requestor&, const seed_replica& b) {
  auto row = find_instance(tx, b.key);
  if (!row) return no_instance();
  if (row->generation != b.generation || row->tree != b.tree || !is_among(row->holders, b.on))
    return refuse(errc::changed, "the instance was changed while its replica was being created");
  record_volume_sync(tx, *row, b.on, b.volumes);
  if (is_among(row->seeded, b.on)) return done(row->head.id);
  row->seeded.push_back(b.on);
  tx.put(*row);
  return done(row->head.id);
}

outcome handle(transaction& tx, const requestor&, const want_instance& b) {
  auto row = find_instance(tx, b.key);
  if (!row) return no_instance();
  if (tx.level() >= levels::seventh && b.wanted != power::stopped)
    if (auto delivered = check_delivered(*row); !delivered) return refuse(delivered.error());
  if (tx.level() >= levels::sixth)
    row->resume = b.wanted == power::stopped ? b.resume : power::stopped;
  if (b.wanted != power::stopped || row->wanted != power::stopped) record_first_use(tx, *row);
  row->wanted = b.wanted;
  for (const auto& [key, value] : b.config) row->config[key] = value;
  release_idle_claims(*row);
  if (b.wanted == power::running) row->last_used_ms = tx.stamp_ms();
  tx.put(*row);
  return done(row->head.id);
}

outcome handle(transaction& tx, const requestor& who, const report_instance& b) {
  auto row = find_instance(tx, b.key);
  if (!row) return no_instance();
  if (row->generation != b.generation)
    return refuse(errc::changed, "the report is of an older owner of the instance");
  row->status = b.status;
  release_idle_claims(*row);
  if (b.status != instance_status::creating) row->operation.clear();
  if (b.status == instance_status::running && tx.level() >= levels::second)
    row->config.erase(due_templates_key);
  tx.put(*row);
  if (!b.action.empty()) emit_for(tx, who, *row, b.action);
  return done(row->head.id);
}

/// What is not the snapshot's stays: name, owner, generation, what somebody wants of it.
outcome handle(transaction& tx, const requestor& who, const restore_instance& b) {
  auto row = find_instance(tx, b.key);
  if (!row) return no_instance();
  if (row->generation != b.generation)
    return refuse(errc::changed, "the instance was moved to another member in the meantime");
  if (tx.level() >= levels::third && row->tree != b.replaces)
    return refuse(errc::changed, "the instance was restored or refreshed in the meantime");
  auto from = tx.row<instance_snapshot>({b.key.id.value}, b.from);
  if (!b.from && tx.level() >= levels::sixth)
    from.emplace().was = *row;  // only the disk is restored
  if (!from) return refuse(errc::not_found, "Instance snapshot not found");
  if (auto same = check_snapshot_volumes(tx, *row, *from); !same) return refuse(same.error());
  const object before = *row;
  const bool is_guarded = tx.level() >= levels::third;
  const bool was_used = !row->config.contains(adopted_unused_key);
  *row = restored(*row, from->was);
  if (was_used && tx.level() >= levels::sixth) row->config.erase(adopted_unused_key);
  if (!is_guarded) {
    row->config = from->was.config;
    row->devices = from->was.devices;
  }
  keep_volumes_released(tx, *row);
  keep_protection(tx, std::get<instance>(before), *row);
  row->tree = b.tree;
  row->seeded.clear();
  if (auto good = is_guarded ? check_texts(*row, false) : ok(); !good) return refuse(good.error());
  if (auto may =
          is_guarded ? check_wish(tx, who, &before, *row) : check_restrictions(tx, &before, *row);
      !may)
    return refuse(may.error());
  if (auto good = check_dependent_disks(tx, &before, *row); !good) return refuse(good.error());
  record_volume_owners(tx, &std::get<instance>(before), *row, device_source::stored);
  tx.put(*row);
  after_network_change(tx, nullptr, *row);
  emit_for(tx, who, *row, "restored", {{"snapshot", from->name}});
  return done(row->head.id);
}

}  // namespace muster::state
