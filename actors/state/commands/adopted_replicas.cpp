#include "actors/state/commands/file_positions.hpp"
#include "actors/state/commands/remaking.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/references/kept_instances.hpp"
#include "actors/state/references/volume_replicas.hpp"
#include "actors/state/volume_owners.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/volume_replicas.hpp"

#include <algorithm>

/// The command that makes a replica known again, which a server has brought along on its disk.
namespace muster::state {

namespace {

constexpr const char* adoption_cause = "Its files are lost, and a member has brought a replica.";

bool is_id_in_use(const state_view& s, object_id id) {
  return !s.referring<instance>(by_id(table::instance, id)).empty() ||
         std::ranges::any_of(s.all<volume>(), [&](const volume& v) { return v.head.id == id; });
}

void restore_snapshot_records(transaction& tx, const object& of, std::vector<object> rows) {
  std::erase_if(rows, [&](const object& one) { return parent_of(one).id != head_of(of).id; });
  for (auto& one : rows) head_of(one).id = {};
  replace_snapshots(tx, of, std::move(rows));
}

/// Creates the record under its former id, which the replica's directories are named after.
status create_former_record(transaction& tx, const requestor& who, const object& row,
                            const std::vector<object>& others) {
  const auto id = head_of(row).id;
  if (is_id_in_use(tx, id))
    return fail(errc::conflict,
                "another object has the id of \"" + std::string(name_of(row)) + "\"");
  auto numbers = tx.only<counters>().value_or(counters{});
  numbers.next_object = std::max(numbers.next_object, id.value + 1);
  tx.put(numbers);
  const auto made = create_record(tx, who, row, device_source::stored, id);
  if (!made.done) return made.why;
  restore_snapshot_records(tx, row, others);
  return ok();
}

/// Records a replica of the volume on `on`. Creates the volume's record if there is none.
result<volume> adopt_volume(transaction& tx, const requestor& who, volume v, const adopt_replica& b,
                            std::uint64_t kept_ms) {
  v.owner = b.on;
  v.config.erase(kept_for_key);
  const auto stored = tx.row<volume>(v.head.project, v.head.id);
  if (!stored) MUSTER_TRY(create_former_record(tx, who, v, b.kept));
  volume_replica replica{.kept_ms = kept_ms};
  replica.head.id = {b.on.value};
  replica.head.project = {v.head.id.value};
  if (!replica_on(tx, v.head.id, b.on)) tx.put(replica);
  return stored.value_or(v);
}

status adopt_instance(transaction& tx, const requestor& who, instance found,
                      const adopt_replica& b) {
  auto stored = tx.row<instance>(found.head.project, found.head.id);
  // An instance of a dead member is in the state Error, but that member may bring its files.
  const bool has_files =
      stored &&
      (stored->status != instance_status::error ||
       tx.row<member_standing>({}, {stored->owner.value}).value_or(member_standing{}).is_dead);
  std::vector<object_id> in_replica;
  for (const auto& row : b.kept) {
    if (table_of(row) != table::volume) continue;
    in_replica.push_back(head_of(row).id);
    auto v = adopt_volume(tx, who, std::get<volume>(row), b, 0);
    MUSTER_TRY(v);
    if (has_files || !has_lost_files(tx, *v)) continue;
    forget_file_fault(tx, *v);
    v->owner = stored ? stored->owner : b.on;  // the volume is promoted with the instance
    tx.put(*v);
    restore_snapshot_records(tx, *v, b.kept);
  }
  if (!stored) {
    found.owner = b.on;
    std::erase(found.holders, b.on);  // the record would await a promotion, and refuse its disks
    found.wanted = power::stopped;
    auto without_image = found;  // the replica has the unpacked image, which needs no record
    without_image.image_fingerprint.clear();
    MUSTER_TRY(create_former_record(tx, who, without_image, b.kept));
    stored = tx.row<instance>(found.head.project, found.head.id);
    stored->image_fingerprint = found.image_fingerprint;
  } else if (stored->uuid != found.uuid) {
    return fail(errc::conflict, "another instance has the id of \"" + found.name + "\"");
  }
  const bool was_kept = awaits_promotion(*stored);
  if (!has_files && !was_kept) {
    stored->tree = found.tree;
    stored->image_fingerprint = found.image_fingerprint;
    stored->generation = std::max(stored->generation, found.generation);
    stored->carried = found.carried == 0 ? found.generation : found.carried;
    restore_snapshot_records(tx, *stored, b.kept);
  }
  if (std::ranges::count(stored->holders, b.on) == 0) stored->holders.push_back(b.on);
  tx.put(*stored);
  if (!has_files && !was_kept) keep_adopted_instance(tx, *stored, b.on, in_replica, adoption_cause);
  return ok();
}

status adopt(transaction& tx, const requestor& who, const adopt_replica& b) {
  if (!tx.row<member>({}, {b.on.value})) return fail(errc::not_found, "Cluster member not found");
  if (const auto* i = std::get_if<instance>(&b.value)) return adopt_instance(tx, who, *i, b);
  const auto* found = std::get_if<volume>(&b.value);
  if (!found) return fail(errc::bad_request, "Only instances and volumes have replicas");
  const bool is_new = !tx.get(key_of(*found));
  const auto v = adopt_volume(tx, who, *found, b, b.kept_ms);
  MUSTER_TRY(v);
  if (!is_new && !has_lost_files(tx, *v)) return ok();
  restore_snapshot_records(tx, *v, b.kept);
  forget_file_fault(tx, *v);
  keep_volume_for_promotion(tx, *v, {}, adoption_cause);
  return ok();
}

}  // namespace

outcome handle(transaction& tx, const requestor& who, const adopt_replica& b) {
  transaction trial(tx, tx.applied(), 0);
  trial.begin({tx.applied().value + 1}, tx.stamp_ms());
  if (auto tried = adopt(trial, who, b); !tried) return refuse(tried.error());
  const auto adopted = adopt(tx, who, b);
  return adopted ? done(head_of(b.value).id) : refuse(adopted.error());
}

}  // namespace muster::state
