#include "actors/workflows/volumes/volume_transfers.hpp"

#include "actors/instances/volume_maintenance.hpp"
#include "actors/pools/volumes/shared_volumes.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/volumes/stable_copy.hpp"
#include "actors/workflows/volumes/volume_arrivals.hpp"
#include "actors/workflows/volumes/volume_backups.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "storage/driver_pools/driver_keys.hpp"

namespace muster::workflows {

namespace {

/// Locks the snapshot that is being transferred. A snapshot cannot change, but it could be deleted.
result<volumes::volume_lock> lock_snapshot(const context& ctx, const volume_transfer& j) {
  return volumes::volume_lock::take(places_of(ctx, j.from_pool, j.old_uuids)[0].directory());
}

arrival arriving(const volume_transfer& j) { return {j.to, {j.to_pool, j.new_uuids}}; }

/// Discards the directories that a refresh has replaced, to which no record refers any more. If
/// that fails, a later reconciliation discards them.
void discard_replaced(const context& ctx, const caller& by, const volume_transfer& j) {
  if (j.replaced.empty()) return;
  if (j.to.id() == ctx.server().self()) return discard(places_of(ctx, j.to_pool, j.replaced));
  drop_arrived_files(ctx, by, {j.to, {j.to_pool, j.replaced}}, false);
}

status send_files(const context& ctx, const caller& by, const volume_transfer& j,
                  const volumes::places& from) {
  auto keys = std::get<volume>(j.what.value).config;
  std::erase_if(keys, [](const auto& item) {
    return !item.first.starts_with("zfs.") && !item.first.starts_with("block.");
  });
  const auto post = ctx.peers().begin_upload(
      by, j.to, calls::receive_volumes{arriving(j).directories, storage::keys_as_lines(keys)},
      {j.from_pool});
  auto sent = volumes::send(from, [&](std::string_view part) { return post->write(part); });
  return sent ? post->write({}) : sent;
}

/// Discards the local files of a moved volume once the new owner confirms that it has the files.
/// Without a confirmation, raises a warning; the confirmation may be requested again later.
void release_source_files(const context& ctx, const caller& by, const volume_transfer& j,
                          const volumes::places& from) {
  const bool stays = j.to.id() == ctx.server().self();
  const auto reported = stays ? ok() : confirm_files(ctx, by, arriving(j), false);
  if (reported) return discard(from);
  const row_key about{table::volume, head_of(j.what.value).project, j.of.head.id};
  const auto why =
      reported.error().detail + ". On this member the files are in " + from[0].directory();
  warn_on_error(ctx.submit(by, raise_warning{warning_type::moved_volume_unconfirmed,
                                             ctx.server().self(), about, why, severity::low}),
                "Failed to raise a warning for volume " + j.of.name + " (" + why + ")");
}

/// Removes the files that a failed transfer has created at the destination. No record refers to
/// them.
void roll_back_transfer(const context& ctx, const caller& by, const volume_transfer& j) {
  if (j.to.id() == ctx.server().self()) return remove(places_of(ctx, j.to_pool, j.new_uuids));
  // If this request fails, the destination cleans up the files later.
  drop_arrived_files(ctx, by, arriving(j), true);
}

/// Marks the source files as moving, so that they are deleted only once the new owner has them, and
/// can be recovered if the new owner never gets them.
status mark_as_moving(const context& ctx, const volume_transfer& j, const volumes::places& from) {
  write_volume_record(ctx, key_of(j.of));
  for (std::size_t i = 0; i < from.size(); ++i)
    MUSTER_TRY(volumes::note_move(from[i], j.new_uuids[i]));
  return ok();
}

/// Transfers the files, then commits the Raft log entry that assigns them to the volume. The caller
/// holds the volume's lock, so that no instance starts with the volume, and no snapshot changes.
status transfer_and_commit(const context& ctx, const caller& by, const volume_transfer& j) {
  auto from = places_of(ctx, j.from_pool, j.old_uuids);
  auto to = places_of(ctx, j.to_pool, j.new_uuids);
  for (auto& one : from) one.config = j.of.config;
  for (auto& one : to) one.config = std::get<volume>(j.what.value).config;
  const bool stays = j.to.id() == ctx.server().self();
  auto copied = stays ? ctx.drivers().store->check_pool(j.to_pool) : ok();
  if (copied)
    copied = stays ? volumes::copy(from, to, cluster_of(*ctx.server().local_view()))
                   : send_files(ctx, by, j, from);
  if (copied && stays) copied = volumes::attach_new(*ctx.server().local_view(), to);
  fault_point("volume.before_remake");
  if (copied && !stays) copied = confirm_files(ctx, by, arriving(j), true);
  if (copied && !stays && j.is_move) copied = mark_as_moving(ctx, j, from);
  const auto done = copied ? ctx.submit(by, j.what) : result<outcome>(copied.error());
  fault_point("volume.after_remake");
  if (!done && done.error().code != errc::unknown_outcome) {
    roll_back_transfer(ctx, by, j);
    if (j.is_move)
      for (const auto& one : from) volumes::cancel_move(one);
  }
  MUSTER_TRY(done);
  discard_replaced(ctx, by, j);
  if (j.is_move) release_source_files(ctx, by, j, from);
  return ok();
}

/// Transfers a point-in-time copy of a volume that instances may be writing to.
status transfer_copy(const context& ctx, const caller& by, const volume_transfer& asked,
                     const planner& plan) {
  const auto files = stable_copy::take(ctx, by, asked.of);
  MUSTER_TRY(files);
  const auto now = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(now);
  auto j = plan(*now->state);
  MUSTER_TRY(j);
  std::replace(j->old_uuids.begin(), j->old_uuids.end(), j->of.uuid, (*files)->files().uuid);
  return transfer_and_commit(ctx, by, *j);
}

/// Locks the source, plans the transfer again on the current state, and carries out the transfer.
status run_transfer(const context& ctx, const caller& by, const volume_transfer& asked,
                    const planner& plan) {
  if (asked.old_uuids.empty()) {
    auto done = ctx.submit(by, asked.what);
    update_backup_links(ctx);
    return done ? ok() : status(done.error());
  }
  if (!asked.is_at_rest && !asked.is_move) return transfer_copy(ctx, by, asked, plan);
  const auto rests =
      asked.is_at_rest ? lock_snapshot(ctx, asked) : lock_for_replacement(ctx, asked.of);
  MUSTER_TRY(rests);
  const auto now = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(now);
  const auto j = plan(*now->state);
  return j ? transfer_and_commit(ctx, by, *j) : status(j.error());
}

}  // namespace

result<node::operation> begin_volume_transfer(const context& ctx, const caller& by,
                                              const state_view& s, const char* description,
                                              const planner& plan) {
  const auto j = plan(s);
  MUSTER_TRY(j);
  // The operation belongs to the project that the request names: for a move, the source project.
  const auto in = j->is_move ? j->of.head.project : head_of(j->what.value).project;
  auto o = ctx.new_operation(description, project_name(s, in));
  o.resources["storage_volumes"] = {state::path_of(s, j->what.value)};
  return ctx.begin(std::move(o), [&ctx, by, asked = *j, plan](node::operations::handle&) {
    return run_transfer(ctx, by, asked, plan);
  });
}

}  // namespace muster::workflows
