#include "actors/host/limits/pauses.hpp"
#include "actors/host/process/box_client.hpp"
#include "actors/replicas/sync_space.hpp"
#include "actors/replicas/sync_strategies.hpp"
#include "storage/differences/tree_list.hpp"
#include "storage/identity.hpp"
#include "storage/instances/replica_store.hpp"

#include <algorithm>
#include <cstdio>
#include <numeric>
#include <sstream>
#include <unistd.h>

/// The sync strategy for file systems without snapshots. The replica is a plain directory (mirror),
/// and the owner compares its files with a stored list of each mirror's contents.
namespace muster::replicas {

namespace {

/// Ensures that the file `list` describes the current contents of the replica on `to`. The replica
/// member reports the id (`mark`) of the file list that its replica matches, which shows whether
/// the last sync arrived. If no local list has that id, the replica member is asked to list its
/// files.
status ensure_mirror_list(const context& ctx, const caller& by, const replication_source& r,
                          const sync_target& to, const std::string& list) {
  if (!to.has.mark)
    return fail(errc::unavailable,
                "\"" + to.who.name + "\" runs an older version: upgrade that member");
  const auto is_true = [&](const std::string& path) {
    return !to.has.mark->empty() && storage::id_of_list(path) == *to.has.mark;
  };
  const auto next = list + instances::next_list;
  if (is_true(next) ? std::rename(next.c_str(), list.c_str()) == 0 : is_true(list)) return ok();
  const auto theirs = ctx.peers().call(by, to.who, calls::list_replica{rpc::ref_of(r.row), r.pool});
  return theirs ? storage::write_passing_file(list, theirs->data) : theirs.error();
}

/// Returns the names of the snapshots that the replica lacks. Each is mapped to the name of the
/// replica's directory for the root disk or volume that the snapshot was taken of.
string_map new_snapshots(const replication_source& r, const described_replica& there) {
  string_map all;
  const auto parts = instances::mirror_parts(r.next);
  for (const auto& part : parts) {
    const auto above = part.is_volume ? instances::volumes_directory_of(r.store) : r.directory;
    if (!part.is_snapshot || there.parts.contains(part.name) ||
        ::access((above + "/" + part.dir).c_str(), F_OK) != 0)
      continue;
    std::string directory = r.next.dir;
    for (const auto& v : r.next.volumes)
      if (std::count(v.snapshots.begin(), v.snapshots.end(), part.dir) != 0) directory = v.uuid;
    for (const auto& live : parts)
      if (live.dir == directory && there.parts.contains(live.name)) all[part.name] = live.name;
  }
  return all;
}

/// Asks the replica member to create each missing snapshot by copying its own replica of the root
/// disk or volume. The sync then sends only the differences between that copy and the snapshot. A
/// member that runs an older release answers with its whole file list instead, and receives the
/// snapshots in full.
status seed_new_snapshots(const context& ctx, const caller& by, const replication_source& r,
                          const sync_target& to, const std::string& list) {
  constexpr std::size_t request_bytes_max = 4000;  // earlier releases receive it in a URL
  const auto sources = to.has.whole && !to.is_full_copy ? new_snapshots(r, to.has) : string_map{};
  if (sources.empty()) return ok();
  box::print_unlisted request{list};
  for (const auto& [name, source] : sources) request.parts.push_back(name);
  const auto unlisted = list_by_helper(request);
  MUSTER_TRY(unlisted);
  std::istringstream lines(*unlisted);
  std::string seed;
  std::string pairs;
  lines >> seed;
  for (std::string name; lines >> name && pairs.size() < request_bytes_max;)
    pairs += "," + name + "," + value_in(sources, name);
  if (pairs.empty()) return ok();
  const auto answer =
      ctx.peers().call(by, to.who,
                       calls::list_replica{rpc::ref_of(r.row), r.pool,
                                           storage::id_of_list(list) + "," + seed + pairs});
  MUSTER_TRY(answer);
  const auto path = list + ".added";
  MUSTER_TRY(storage::write_passing_file(path, answer->data));
  return box::run(box::extend_list{list, path}, snapshot_timeout);
}

/// Returns the disk space that a complete plain-directory replica (mirror) needs. In a mirror,
/// snapshots share no data.
result<std::uint64_t> size_of_mirror(const replication_source& r) {
  std::vector<std::string> paths;
  for (const auto& part : instances::mirror_parts(r.next))
    paths.push_back((part.is_volume ? instances::volumes_directory_of(r.store) : r.directory) +
                    "/" + part.dir);
  const auto sizes = measure_directories(paths);
  MUSTER_TRY(sizes);
  return std::accumulate(sizes->begin(), sizes->end(), std::uint64_t{0});
}

/// Deletes the local list of a replica's files, so that the next sync asks the replica member for
/// its contents.
void invalidate_list(const std::string& list) {
  for (const auto& path : {list, list + instances::next_list}) ::unlink(path.c_str());
}

/// Sends the changed files to a plain-directory replica (mirror). For a full copy, all files are
/// compared again, and those that differ are sent.
result<sent_sync> send_to_mirror(const context& ctx, const caller& by, const replication_source& r,
                                 sync_target& to) {
  const auto list = instances::list_of_mirror(r.store, to.who.id());
  if (to.is_full_copy) invalidate_list(list);
  MUSTER_TRY(ensure_mirror_list(ctx, by, r, to, list));
  if (auto seeded = seed_new_snapshots(ctx, by, r, to, list); !seeded) {
    to.needs_full_copy = true;
    return seeded.error();
  }
  const auto held = to.has.whole ? to.has.whole->number : 0;
  auto note = r.next;
  const auto number = number_next_sync(
      ctx, r, to.has.whole && to.has.whole->of.generation == r.next.of.generation ? held : 0);
  MUSTER_TRY(number);
  note.number = *number;
  note.is_ahead = r.purpose == move_sync_phase::presync && !to.has.whole &&
                  std::count(r.row.holders.begin(), r.row.holders.end(), to.who.id()) == 0;
  sync_source source{box::send_changes{r.store, r.directory, list, text_of(note),
                                       r.purpose == move_sync_phase::final_sync}};
  if (!to.has.whole && r.purpose == move_sync_phase::replicas) {
    const auto size = size_of_mirror(r);
    MUSTER_TRY(size);
    source.announced.bytes = *size;
  }
  const auto posted = post_sync(ctx, by, r, to.who, source);
  const auto& bytes = posted.bytes;
  if (!bytes) {
    instances::resume_after_interrupted_sync(r.directory);
    to.needs_full_copy = posted.was_rejected && !posted.has_helper_failed;
    return bytes.error();
  }
  if (*bytes != 0 || note.is_ahead) return sent_sync{note.number, *bytes};
  const auto reported = query_replica_member(ctx, r, to.who, held);
  MUSTER_TRY(reported);
  if (reported->whole && reported->whole->number == held) return sent_sync{held};
  invalidate_list(list);
  return fail(errc::changed, "the replica on \"" + to.who.name + "\" was changed during the sync");
}

status begin_mirrors(const context& ctx, replication_source& r, const sync_target&) {
  return claim_store_of(ctx, r);
}

void drop_other_lists(const context&, const replication_source& r,
                      const replica_tracker::progress_by_member& all) {
  std::vector<member_id> kept;
  kept.reserve(all.size());
  for (const auto& [id, progress] : all) kept.push_back(id);
  instances::drop_lists(r.store, kept);
}

}  // namespace

const sync_strategy mirror_syncs{begin_mirrors, send_to_mirror, drop_other_lists};

}  // namespace muster::replicas
