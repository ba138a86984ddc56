#include "actors/workflows/replicas/own_replicas.hpp"

#include "actors/instances/replicas/pauses.hpp"
#include "actors/instances/replicas/replica_store.hpp"
#include "actors/instances/trees/upkeep.hpp"
#include "actors/workflows/at_once.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/replicas/replica_board.hpp"
#include "actors/workflows/replicas/round_ways.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/replica_wish.hpp"
#include "storage/differences/file_systems.hpp"
#include "storage/moments/kept_moment.hpp"

#include <sys/vfs.h>
#include <unistd.h>

namespace muster::workflows {

namespace {

/// Numbers of rounds rise, whatever the clock says.
std::uint64_t next_number(const std::vector<std::string>& parts, std::uint64_t generation) {
  auto next = wall_ms();
  for (const auto& name : parts)
    if (const auto n = instances::number_of_part(name); n && n->generation == generation)
      next = std::max(next, n->number + 1);
  return next;
}

void note_volumes(const state_view& s, replicated& r) {
  for (const auto& v : volumes_of(s, r.row)) {
    if (const auto why = what_ties(v, r.pool); !why.empty()) {
      r.tied = why;
      continue;
    }
    r.next.volumes.push_back({v.row.head.id.value, v.row.uuid});
    for (const auto& one : s.all<volume_snapshot>(within(v.row)))
      r.next.volumes.back().snapshots.push_back(one.uuid);
  }
}

result<replicated> look_at_files(const context& ctx, const acting_member& me, instance row) {
  const auto& data_dir = ctx.server().data_dir();
  const auto box = instances::container_of(*me.view, row, data_dir);
  if (::geteuid() != 0) return fail(errc::refused, "its member does not run as root");
  replicated r;
  r.as_of = clock::now();
  r.pool = instances::pool_of(data_dir, row.head.id);
  if (auto there = ctx.driver().check_pool(r.pool); !there) return there.error();
  r.directory = instances::container_directory(data_dir, row.head.id);
  r.store = instances::replica_store(data_dir, r.pool, row.head.id);
  const auto who = instances::load_container_identity(r.directory);
  if (!who) return who.error();
  if (auto ours = instances::check_container_identity(*who, box); !ours) return ours.error();
  instances::end_left_pause(r.directory);
  r.row = std::move(row);
  r.next.cluster = me.cluster;
  r.next.instance = r.row.uuid;
  r.next.of = {r.row.generation, r.row.tree};
  r.next.layout = who->how == instances::layout::copy ? "copy" : "overlay";
  if (who->how == instances::layout::overlay) r.next.image = r.row.image_fingerprint;
  r.next.folder = instances::tree_name(box, who->how);
  for (const auto& one : me.view->all<instance_snapshot>(within(r.row)))
    r.next.snapshots.push_back(one.uuid);
  note_volumes(*me.view, r);
  if (::access((r.directory + "/" + r.next.folder).c_str(), F_OK) != 0)
    return fail(errc::not_found, "it has no files of its own before its first start");
  r.way = has_subvolume_rounds(*me.view, r.pool) ? &subvolume_rounds : &mirror_rounds;
  if (r.way == &subvolume_rounds && !storage::look_at_subvolume(r.directory + "/" + r.next.folder))
    return fail(errc::refused,
                "its files were made before btrfs kept them apart: move it to another pool, and "
                "back");
  r.next.number = next_number(instances::parts_in(r.store), r.row.generation);
  return r;
}

/// The holder has all that was written by `r.as_of` when it succeeds. Gives its round.
result<std::uint64_t> bring_to(const context& ctx, const caller& by, const replicated& r,
                               const member& to, replica_standing& now) {
  const auto begun = clock::now();
  const auto there = ask_holder(ctx, r, to, r.next.number);
  if (!there) return there.error();
  now.has_image = there->has_image;
  now.volumes = there->volumes;
  const bool is_first = !there->whole || there->whole->of != r.next.of;
  if ((is_first || !there->has_image) && r.next.layout == "overlay") {
    const auto box =
        instances::container_of(*ctx.server().local_view(), r.row, ctx.server().data_dir());
    if (auto brought = bring_image(ctx, by, r.row, to, box); !brought) return brought.error();
  }
  const auto sent = r.way->send(ctx, by, r, {to, *there, now.parts});
  if (!sent) return sent.error();
  if (sent->bytes != 0) {
    now.bytes = sent->bytes;
    now.took = std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - begun);
  }
  now.as_of = r.as_of;
  now.has_image = true;
  now.volumes.clear();
  for (const auto& v : r.next.volumes) now.volumes[v.uuid] = std::to_string(v.id);
  const auto is_among = [&](const std::vector<member_id>& all) {
    return std::find(all.begin(), all.end(), to.id()) != all.end();
  };
  if (is_among(r.row.seeded) || !is_among(r.row.holders)) return sent->number;
  const auto noted =
      ctx.submit(by, seed_replica{key_of(r.row), r.next.of.generation, r.next.of.tree, to.id()});
  return noted ? result<std::uint64_t>(sent->number) : noted.error();
}

}  // namespace

status bring_up_to_date(const context& ctx, const row_key& of) {
  const auto turn = ctx.replicas().turn_of(of.id);
  const std::unique_lock alone(*turn, std::try_to_lock);
  const auto me = alone ? ctx.server().acting() : std::nullopt;  // else it is on its way
  auto row = me ? me->view->row<instance>(of.project, of.id) : std::nullopt;
  if (!row || row->owner != me->self || row->holders.empty()) return ok();
  // It may have been here before: what holders had then would put its first round off.
  if (row->status == instance_status::creating) ctx.replicas().put(of.id, {});
  if (row->status == instance_status::creating || row->status == instance_status::error)
    return ok();
  const auto by = the_cluster("replica");
  auto r = look_at_files(ctx, *me, *std::move(row));
  if (!r && r.error().code == errc::not_found) return ok();
  if (!r) return r.error();
  if (!r->tied.empty()) return fail(errc::refused, r->tied);
  const auto online = ctx.online();
  const auto& holders = r->row.holders;
  // What nobody can take would only push out what they have.
  const bool is_anybody_there = std::any_of(holders.begin(), holders.end(),
                                            [&](member_id id) { return online.contains(id); });
  if (is_anybody_there)
    if (auto kept = r->way->begin(ctx, *r); !kept) return kept;
  std::vector<std::pair<member, replica_standing>> all;
  auto now = ctx.replicas().find(of.id);
  for (const auto id : holders)
    if (auto m = me->view->row<member>({}, {id.value}))
      all.emplace_back(*std::move(m), std::exchange(now[id], {}));
  at_once(all.size(), all.size(), [&] {
    return [&](std::size_t n) {
      auto& [to, standing] = all[n];
      const auto done = online.contains(to.id())
                            ? bring_to(ctx, by, *r, to, standing)
                            : fail(errc::unavailable, "\"" + to.name + "\" is offline");
      standing.failed = done ? "" : done.error().detail;
      standing.is_moving = false;
    };
  });
  std::erase_if(now, [](const auto& one) { return !one.second.is_moving; });
  for (auto& [m, standing] : all) now[m.id()] = std::move(standing);
  r->way->tidy(ctx, *r, now);
  ctx.replicas().put(of.id, std::move(now));
  return ok();
}

status sync_now(const context& ctx, const row_key& instance, std::optional<member_id> only) {
  const auto row = ctx.server().local_view()->row<muster::instance>(instance.project, instance.id);
  if (!row) return fail(errc::not_found, "Instance not found");
  if (row->holders.empty() || (only && std::ranges::count(row->holders, *only) == 0))
    return fail(errc::bad_request, "Instance \"" + row->name + "\" has no such replica member");
  for (const auto id : row->holders) {
    const auto to = ctx.server().local_view()->row<member>({}, {id.value});
    if (!to || (only && id != *only)) continue;
    const auto made = bring_round(ctx, the_cluster("replica"), instance, *to, round_for::replicas);
    if (!made) return made.error();
  }
  return ok();
}

status check_rounds(const context& ctx, const instance& i) {
  const auto me = ctx.server().acting();
  if (!me || me->view->only<cluster>().value_or(cluster{}).level < levels::fourth)
    return fail(errc::unavailable, "not all members know replicas");
  const auto pool = instances::pool_of(ctx.server().data_dir(), i.head.id);
  if (const auto why = what_bars_rounds(*me->view, pool); !why.empty())
    return fail(errc::refused, why);
  const auto seen = look_at_files(ctx, *me, i);
  return seen ? ok() : status(seen.error());
}

std::chrono::milliseconds interval_here(const context& ctx, const state_view& s,
                                        const instance& i) {
  const std::chrono::milliseconds wanted(replica_wish_of(s, i).interval_ms);
  struct statfs disk{};
  ::statfs(instances::container_directory(ctx.server().data_dir(), i.head.id).c_str(), &disk);
  if (storage::shares_blocks(disk)) return wanted;
  return std::max<std::chrono::milliseconds>(wanted, storage::interval_without_shared_blocks);
}

result<made_round> bring_round(const context& ctx, const caller& by, const row_key& of,
                               const member& to, round_for purpose) {
  const auto turn = ctx.replicas().turn_of(of.id);
  const std::lock_guard alone(*turn);
  const auto me = ctx.server().acting();
  auto row = me ? me->view->row<instance>(of.project, of.id) : std::nullopt;
  if (!row) return fail(errc::not_found, "Instance not found");
  const auto begun = clock::now();
  auto r = look_at_files(ctx, *me, *std::move(row));
  if (!r) return r.error();
  r->purpose = purpose;
  for (const auto& v : volumes_of(*me->view, r->row))
    if (has_namesake(*me->view, v.row, to.id()))  // it finds that one
      std::erase_if(r->next.volumes, [&](const auto& one) { return one.uuid == v.row.uuid; });
  if (purpose == round_for::the_rest)
    if (auto ended = instances::ended_well(
            instances::run_box({"end-sessions", r->directory}, keep_time_max));
        !ended)
      return ended.error();
  if (auto kept = r->way->begin(ctx, *r); !kept) return kept.error();
  auto all = ctx.replicas().find(of.id);
  auto standing = all[to.id()];
  standing.is_moving = purpose != round_for::replicas;
  auto done = bring_to(ctx, by, *r, to, standing);
  standing.failed = done ? "" : done.error().detail;
  ctx.replicas().put(of.id, to.id(), standing);
  if (!done) return done.error();
  r->next.number = *done;
  return made_round{r->next.number, clock::now() - begun, volumes_there(r->next)};
}

}  // namespace muster::workflows
