#include "actors/instances/replicas/pauses.hpp"
#include "actors/instances/replicas/replica_store.hpp"
#include "actors/workflows/replicas/round_ways.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/moments/kept_moment.hpp"
#include "storage/written_disk.hpp"

#include <algorithm>

/// Rounds on btrfs, which keeps moments and tells what differs between two.
namespace muster::workflows {

namespace {

/// A kept moment is still as the folder is now.
bool is_still(const std::string& kept, const storage::subvolume_facts& now) {
  const auto then = storage::look_at_subvolume(kept);
  return then && then->parent == now.uuid && then->changed == now.changed;
}

/// Since the round that was begun last.
bool has_changed(const replicated& r, const storage::subvolume_facts& own) {
  const auto last = instances::load_round(r.store, instances::sent_name);
  if (!last || last->of != r.next.of || last->snapshots != r.next.snapshots ||
      last->volumes != r.next.volumes || last->image != r.next.image || !is_still(r.store + "/" + own_part(*last), own))
    return true;
  return std::any_of(last->volumes.begin(), last->volumes.end(), [&](const auto& v) {
    const auto now = storage::look_at_subvolume(instances::volumes_beside(r.store) + "/" + v.uuid);
    return !now || !is_still(r.store + "/" + volume_part(*last, v.id), *now);
  });
}

/// What was written shows once it is on the disk.
clock::time_point settle_written(const context& ctx, const replicated& r) {
  return ctx.replicas().settle_pool(r.pool, [&] {
    (void)storage::written_disk(r.directory).sync().ok();  // else a round says what is wrong
  });
}

/// The next round is the last one if nothing was written since.
bool is_as_last(const context& ctx, replicated& r) {
  const auto settled = settle_written(ctx, r);
  const auto now = storage::look_at_subvolume(r.directory + "/" + r.next.folder);
  const auto last = instances::load_round(r.store, instances::sent_name);
  if (!now || !last || has_changed(r, *now)) return false;
  r.as_of = settled;
  r.next.number = last->number;
  return true;
}

/// What runs with volumes stands still for a moment. A move always has a new round: what was
/// written last may not show yet.
status keep_files(const context& ctx, replicated& r) {
  if (r.purpose == round_for::replicas && is_as_last(ctx, r)) return ok();
  if (auto ours = claim_store_of(ctx, r); !ours) return ours;
  const bool pauses = !r.next.volumes.empty() && ctx.driver().pid_of(r.row.head.id) != 0;
  if (pauses) (void)settle_written(ctx, r);  // so little is left to be written meanwhile
  auto kept = instances::ended_well(
      instances::run_box({"begin-round", r.store, r.directory, pauses ? "running" : "still"},
                         keep_time_max, text_of(r.next)));
  if (!kept) instances::end_left_pause(r.directory);
  return kept;
}

result<sent_round> send_subvolumes(const context& ctx, const caller& by, const replicated& r,
                                   const round_taker& to) {
  to.parts.emplace(1, own_part(r.next));
  if (to.has.whole && to.has.whole->of == r.next.of && to.has.whole->number == r.next.number)
    return sent_round{r.next.number};
  std::string held = "\n";
  for (const auto& [name, origin] : to.has.parts) {
    held += name + " " + origin + "\n";
    to.parts->push_back(name);  // should no answer come, it has one of these
  }
  const auto bytes = post_round(ctx, by, r, to.who, {"send-round", r.store}, held);
  if (!bytes) return bytes.error();
  to.parts->resize(1);
  return sent_round{r.next.number, *bytes};
}

/// What no holder needs to get only what has changed, and what is not whole. What is kept holds
/// deleted files on the disk: where that is nearly full, a holder that is away gets everything
/// anew.
void drop_spare(const context& ctx, const replicated& r, const replica_board::of_holders& all) {
  const bool has_room = storage::check_room(r.directory, 0).ok();
  std::map<member_id, instances::may_have> told;
  for (const auto& [id, one] : all)
    if (has_room || one.failed.empty()) told[id] = one.parts;
  const auto held = instances::held_parts(r.store);
  std::vector<std::string> whole;
  std::vector<std::string> spare;
  for (auto& name : instances::parts_in(r.store))
    (held.contains(name) ? whole : spare).push_back(std::move(name));
  for (auto& name : instances::spare_parts(whole, instances::snapshots_in(r.next), told))
    spare.push_back(std::move(name));
  if (told.empty()) spare = instances::parts_in(r.store);
  if (spare.empty()) return;
  std::vector<std::string> words{"drop-parts", r.store};
  words.insert(words.end(), spare.begin(), spare.end());
  if (auto gone = instances::ended_well(instances::run_box(words, keep_time_max)); !gone)
    ctx.log("warning", "replicas of " + r.row.name + ": " + gone.error().detail);
}

}  // namespace

const round_way subvolume_rounds{keep_files, send_subvolumes, drop_spare};

}  // namespace muster::workflows
