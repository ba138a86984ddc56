#include "actors/state/cluster/pending_failovers.hpp"
#include "actors/state/commands/file_positions.hpp"
#include "actors/state/commands/moved_volumes.hpp"
#include "actors/state/commands/ownership.hpp"
#include "actors/state/commands/removal.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/log_rules.hpp"
#include "actors/state/references/kept_instances.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"

/// Commands that take instances away from a member: the promotion of a replica, and the plan of an
/// evacuation.
namespace muster::state {

namespace {

status check_requested_promotion(const transaction& tx, const instance& row,
                                 std::uint64_t generation) {
  const auto owner = tx.row<member>({}, {row.owner.value});
  const bool is_out = awaits_promotion(row) || may_yield_to_replica(tx, row) ||
                      is_surrendered(tx, row) || (owner && owner->state == member_state::evacuated);
  if (is_out && row.generation == generation) return ok();
  return fail(errc::changed, "The instance has moved, or its cluster member is back");
}

/// Detaches from the instance the volumes that its replica does not contain, and returns those
/// volumes. The volumes stay on their member.
std::vector<volume> detach_missing_volumes(const state_view& s, instance& row,
                                           const string_map& present) {
  std::vector<volume> detached;
  const auto devices = expand(s, row).devices;
  for (const auto& v : volumes_of(s, row)) {
    if (present.contains(v.row.uuid) && (!v.is_shared || supports(s, feature::volume_replicas)))
      continue;
    if (!v.is_shared) detached.push_back(v.row);
    for (const auto& [name, device] : devices) {
      const auto source = value_in(device, "source");
      if (value_in(device, "pool") != v.pool || volume_in(source) != v.row.name) continue;
      row.devices.erase(name);
      if (expand(s, row).devices.contains(name)) row.devices[name] = {{"type", "none"}};
    }
  }
  return detached;
}

/// Sets the instance back to the root disk of a replica from before a rebuild or a restore.
void take_earlier_root(const state_view& s, instance& row, const heal_instance& b) {
  row.tree = b.tree;
  if (row.config.contains(replica_of_key)) {
    // The configuration belongs to another revision than the files, so the rollout replaces both.
    row.config[replica_leaves_key] = "true";
    row.wanted = power::stopped;
  }
  if (b.image.empty() || b.image == row.image_fingerprint) return;
  row.image_fingerprint = b.image;
  const auto base = s.by_name<image>(home_of(s, row.head.project, "images"), b.image);
  if (!base) return;
  std::erase_if(row.config, [](const auto& item) { return item.first.starts_with("image."); });
  for (const auto& [key, value] : base->properties) row.config["image." + key] = value;
}

/// The new owner revokes the lost owner's access to the disks before it uses them.
outcome take_over_shared(transaction& tx, const requestor& who, instance row, member_id to) {
  if (auto moved = move_volumes_with_instance(tx, who, row, to, unchanged_uuids(tx, row), true);
      !moved)
    return refuse(moved.error());
  const auto from = tx.row<member>({}, {row.owner.value}).value_or(member{}).name;
  if (row.carried == 0) row.carried = row.generation;
  change_owner(tx, row, to);
  resume_intent(tx, row);
  row.status = instance_status::creating;
  tx.put(row);
  emit_for(tx, who, row, "migrated", {{"from", from}, {"lost_seconds", "0"}});
  return done(row.head.id);
}

}  // namespace

/// Makes a member that holds a replica, or that can attach the shared disks, the owner of an
/// instance. After a failover from a replica, the lost owner is assigned a replica in turn, because
/// it has nearly all of the data.
outcome handle(transaction& tx, const requestor& who, const heal_instance& b) {
  auto row =
      b.key.where == table::instance ? tx.row<instance>(b.key.project, b.key.id) : std::nullopt;
  if (!row) return refuse(errc::not_found, "Instance not found");
  const auto target = tx.row<member>({}, {b.owner.value});
  if (!target) return refuse(errc::not_found, "Cluster member not found");
  const bool is_requested = b.is_requested && supports(tx.level(), feature::requested_promotions);
  if (auto lost = is_requested ? check_requested_promotion(tx, *row, b.lost_generation)
                               : check_lost(tx, *row, b.lost_generation);
      !lost)
    return refuse(lost.error());
  if (!may_receive(*target)) return refuse(errc::unavailable, "Cluster member is evacuated");
  if (has_shared_root(tx, *row)) return take_over_shared(tx, who, *row, b.owner);
  if (std::ranges::count(row->holders, b.owner) == 0)
    return refuse(errc::changed, "the member no longer has a replica of the instance");
  if (!b.claim.empty() && b.claim != value_in(row->config, promotion_claim_key))
    return refuse(errc::changed, "another promotion of the instance has begun in the meantime");
  if (supports(tx.level(), feature::lasting_replicas)) row->config.erase(promotion_claim_key);
  auto detached =
      is_requested ? detach_missing_volumes(tx, *row, b.volumes) : std::vector<volume>{};
  if (auto go = move_volumes_with_instance(tx, who, *row, b.owner, b.volumes, true); !go)
    return refuse(go.error());
  for (auto& v : detached)
    if (std::exchange(v.depends_on, {})) tx.put(v);
  const bool was_kept = awaits_promotion(*row);
  if (was_kept)  // the member that stored the detached volumes was removed
    for (const auto& v : detached)
      if (v.config.contains(kept_for_key)) release_kept_volume(tx, v);
  const auto from = was_kept ? "" : tx.row<member>({}, {row->owner.value}).value_or(member{}).name;
  if (row->carried == 0) row->carried = row->generation;
  row->lost.push_back(row->generation);
  if (row->lost.size() > log_rules::lost_kept) row->lost.erase(row->lost.begin());
  if (!was_kept) row->holders.insert(row->holders.begin(), row->owner);
  change_owner(tx, *row, b.owner);
  resume_intent(tx, *row);
  row->status = instance_status::creating;
  if (is_requested) {
    row->wanted = b.wanted;
    row->tree = b.tree;
    settle(tx, warning_type::promotion_awaited, {}, b.key);
  }
  if (b.has_earlier_root) take_earlier_root(tx, *row, b);
  tx.put(*row);
  end_awaited_promotion(tx, row->head.id);
  forget_file_fault(tx, *row);
  for (const auto& v : volumes_of(tx, *row))
    if (!position_of(tx, v.row)) forget_file_fault(tx, v.row);  // it has come with the replica
  constexpr std::uint64_t second_ms = 1000;
  const auto lost_s = (b.lost_ms + second_ms - 1) / second_ms;
  emit_for(tx, who, *row, "migrated", {{"from", from}, {"lost_seconds", std::to_string(lost_s)}});
  return done(row->head.id);
}

outcome handle(transaction& tx, const requestor& who, const plan_evacuation& b) {
  const auto* plan = std::get_if<evacuation_plan>(&b.value);
  if (!plan) return refuse(errc::bad_request, "The command contains no evacuation plan");
  const auto m = tx.row<member>({}, plan->head.id);
  if (!m) return refuse(errc::not_found, "Cluster member not found");
  if (m->state != member_state::evacuating) {
    const bool is_in_service =
        m->state == member_state::created || m->state == member_state::returned;
    if (plan->is_decided || !is_in_service)
      return refuse(errc::changed, "the member's state was changed meanwhile");
    if (auto turned = handle(tx, who, turn_member{m->id(), m->state, member_state::evacuating});
        !turned.done)
      return turned;
  }
  auto row = *plan;
  row.head = {};
  row.head.id = m->head.id;
  if (const auto old = tx.row<evacuation_plan>({}, m->head.id)) row.head = old->head;
  tx.put(std::move(row));
  return done(m->head.id);
}

}  // namespace muster::state
