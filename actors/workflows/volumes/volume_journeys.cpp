#include "actors/workflows/volumes/volume_journeys.hpp"

#include "actors/instances/volumes/volume_rounds.hpp"
#include "actors/state/commands/lifecycle.hpp"
#include "actors/workflows/peers/parcel_post.hpp"
#include "actors/workflows/volumes/volume_arrivals.hpp"
#include "actors/workflows/volumes/volume_backups.hpp"
#include "actors/workflows/volumes/volume_moments.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/projects.hpp"

namespace muster::workflows {

namespace {

/// A snapshot is changed by nobody; it may go.
result<volumes::volume_lock> lock_snapshot(const context& ctx, const journey& j) {
  return volumes::volume_lock::take(places_of(ctx, j.from_pool, j.old_uuids)[0].directory());
}

arrival arriving(const journey& j) { return {j.to, j.to_pool, j.new_uuids}; }

/// Files that no record names any more; else they go at a later look.
void discard_replaced(const context& ctx, const caller& by, const journey& j) {
  if (j.replaced.empty()) return;
  if (j.to.id() == ctx.server().self()) return discard(places_of(ctx, j.to_pool, j.replaced));
  (void)ask_about(ctx, by, {j.to, j.to_pool, j.replaced}, "DELETE").ok();
}

status send_files(const context& ctx, const caller& by, const journey& j,
                  const volumes::places& from) {
  const auto post = parcel_post::begin(ctx, by, j.to, target_of(arriving(j)), j.from_pool);
  auto sent = volumes::send(from, [&](std::string_view part) { return post->take(part); });
  return sent ? post->take({}) : sent;
}

/// The record names the new owner by now: what is here goes once that one has the files. It may be
/// asked again later.
void give_up(const context& ctx, const caller& by, const journey& j, const volumes::places& from) {
  const bool stays = j.to.id() == ctx.server().self();
  const auto told = stays ? ok() : ask_for_files(ctx, by, arriving(j), "GET");
  if (told) return discard(from);
  const row_key about{table::volume, head_of(j.what.value).project, j.of.head.id};
  const auto why = told.error().detail + ". On this member the files are in " + from[0].directory();
  (void)ctx
      .submit(by,
              raise_warning{instances::files_wait, ctx.server().self(), about, why, severity::low})
      .ok();
}

/// Nothing names what has come.
void take_back(const context& ctx, const caller& by, const journey& j) {
  if (j.to.id() == ctx.server().self()) return remove(places_of(ctx, j.to_pool, j.new_uuids));
  (void)ask_about(ctx, by, arriving(j), "DELETE", "&unrecorded=1").ok();  // else it goes later
}

/// From now on they go only when the new owner has them, and can be taken up if it never does.
void note_moves(const context& ctx, const journey& j, const volumes::places& from) {
  note_volume(ctx, key_of(j.of));
  for (std::size_t i = 0; i < from.size(); ++i) volumes::note_move(from[i], j.new_uuids[i]);
}

/// Files first, then one entry. @param held nobody starts with the volume meanwhile, nor changes
/// its snapshots
status carry(const context& ctx, const caller& by, const journey& j) {
  const auto from = places_of(ctx, j.from_pool, j.old_uuids);
  const auto to = places_of(ctx, j.to_pool, j.new_uuids);
  const bool stays = j.to.id() == ctx.server().self();
  auto copied = stays ? ctx.driver().check_pool(j.to_pool) : ok();
  if (copied)
    copied = stays ? volumes::copy(from, to, cluster_of(*ctx.server().local_view()))
                   : send_files(ctx, by, j, from);
  fault_point("volume.before_remake");
  if (copied && !stays) copied = ask_for_files(ctx, by, arriving(j), "POST");
  if (copied && !stays && j.is_move) note_moves(ctx, j, from);
  const auto done = copied ? ctx.submit(by, j.what) : result<outcome>(copied.error());
  fault_point("volume.after_remake");
  if (!done && done.error().code != errc::unknown_outcome) {
    take_back(ctx, by, j);
    if (j.is_move)
      for (const auto& one : from) volumes::note_move(one, "");
  }
  if (!done) return done.error();
  discard_replaced(ctx, by, j);
  if (j.is_move) give_up(ctx, by, j, from);
  return ok();
}

/// Of a volume that instances may be writing to.
status travel_as_copy(const context& ctx, const caller& by, const journey& asked,
                      const planner& plan) {
  const auto files = moment::take(ctx, by, asked.of);
  if (!files) return files.error();
  const auto now = ctx.server().read(node::freshness::strict);
  if (!now) return now.error();
  auto j = plan(*now->state);
  if (!j) return j.error();
  std::replace(j->old_uuids.begin(), j->old_uuids.end(), j->of.uuid, (*files)->files().uuid);
  return carry(ctx, by, *j);
}

/// What is carried is what is there when its turn has come.
status travel(const context& ctx, const caller& by, const journey& asked, const planner& plan) {
  if (asked.old_uuids.empty()) {
    auto done = ctx.submit(by, asked.what);
    show_backup_names(ctx);
    return done ? ok() : status(done.error());
  }
  if (!asked.is_at_rest && !asked.is_move) return travel_as_copy(ctx, by, asked, plan);
  const auto rests = asked.is_at_rest ? lock_snapshot(ctx, asked) : take_to_replace(ctx, asked.of);
  if (!rests) return rests.error();
  const auto now = ctx.server().read(node::freshness::strict);
  if (!now) return now.error();
  const auto j = plan(*now->state);
  return j ? carry(ctx, by, *j) : status(j.error());
}

}  // namespace

result<node::operation> begin_journey(const context& ctx, const caller& by, const state_view& s,
                                      const char* description, const planner& plan) {
  const auto j = plan(s);
  if (!j) return j.error();
  // Whoever asks hears of the project that the request names: of a move, where it was.
  const auto in = j->is_move ? j->of.head.project : head_of(j->what.value).project;
  auto o = ctx.new_operation(description, project_name(s, in));
  o.resources["storage_volumes"] = {state::path_of(s, j->what.value)};
  return ctx.begin(std::move(o), [&ctx, by, asked = *j, plan](node::operations::handle&) {
    return travel(ctx, by, asked, plan);
  });
}

}  // namespace muster::workflows
