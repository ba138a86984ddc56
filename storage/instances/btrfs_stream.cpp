#include "storage/instances/btrfs_stream.hpp"

#include "storage/disk/write_all.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"
#include "storage/subvolumes/send_stream.hpp"

namespace muster::instances {

namespace {

/// Returns the path of the newest read-only subvolume of the instance, or of `volume`, that both
/// members have. `btrfs send` uses that subvolume as the parent of an incremental stream. Returns
/// an empty string if there is no such subvolume.
std::string common_base(const std::string& store, const std::map<std::string, std::string>& held,
                        std::uint64_t volume) {
  std::string base;
  std::optional<sync_number> newest;
  for (const auto& [name, origin] : held) {
    const auto number = number_of_part(name, volume);
    if (!number || (newest && *number < *newest)) continue;
    const auto here = storage::inspect_btrfs_subvolume(store + "/" + name);
    if (!here || here->origin != origin) continue;
    newest = number;
    base = store + "/" + name;
  }
  return base;
}

/// Decides which btrfs subvolumes an update of a replica sends, and which parent `btrfs send` uses
/// for each.
struct send_plan {
  std::string store;
  std::map<std::string, std::string> held;
  /// If true, a full copy is sent: no subvolume that the receiving member has is used as a parent,
  /// and the instance's current files are sent without any parent.
  bool is_full = false;
  std::optional<storage::subvolume_facts> live{};  ///< the instance's writable subvolume
  /// The path of each subvolume to send, with the path of its parent, which may be empty.
  std::vector<std::pair<std::string, std::string>> streams{};

  [[nodiscard]] bool is_common(const std::string& name) const {
    const auto here = storage::inspect_btrfs_subvolume(store + "/" + name);
    const auto there = held.find(name);
    return !is_full && here && there != held.end() && there->second == here->origin;
  }

  /// Returns whether the instance was restored from `snapshot` after the replica update that
  /// created the subvolume `base`.
  [[nodiscard]] bool was_restored_from(const std::string& snapshot, const std::string& base) const {
    const auto synced = storage::inspect_btrfs_subvolume(base);
    const auto saved = storage::inspect_btrfs_subvolume(snapshot);
    return live && synced && saved && synced->parent != live->uuid && !live->parent.empty() &&
           saved->parent == live->parent;
  }

  /// Adds a stream for each subvolume of `chain` that the receiving member lacks. The
  /// parent is the subvolume of the last replica update that both members have, or else a more
  /// similar instance snapshot that was taken or restored since that update. Snapshots of a custom
  /// volume are copies with different inode numbers, so they serve as parents only if the members
  /// have no update in common.
  status add(const part_chain& chain) {
    const auto last_sync = is_full ? std::string{} : common_base(store, held, chain.volume);
    auto all = chain.snapshots;
    all.push_back(chain.last);
    auto base = last_sync;
    for (const auto& name : all) {
      const auto part = store + "/" + name;
      if (!storage::inspect_btrfs_subvolume(part))
        return fail(errc::changed, part + " was deleted in the meantime");
      // A snapshot never changes, so a copy that arrived by another transfer is equivalent.
      const bool is_sent = !held.contains(name);
      if (is_sent) streams.emplace_back(part, is_full && name == chain.last ? "" : base);
      if (!is_sent && !is_common(name)) continue;
      if (last_sync.empty() ||
          (chain.volume == 0 && (is_sent || was_restored_from(part, last_sync))))
        base = part;
    }
    return ok();
  }
};

}  // namespace

status write_btrfs_stream(const box::send_sync& request, sync_manifest manifest, int to) {
  const auto live = (request.is_full ? request.store : request.directory) + "/" + manifest.dir;
  send_plan plan{request.store, request.remote_parts, request.is_full,
                 storage::inspect_btrfs_subvolume(live)};
  for (const auto& chain : chains_of(manifest)) MUSTER_TRY(plan.add(chain));
  manifest.incoming = plan.streams.size();
  if (!storage::write_all(to, text_of(manifest)))
    return fail(errc::unavailable, "Failed to send replica data: the output stream was closed");
  for (const auto& [part, parent] : plan.streams)
    MUSTER_TRY(storage::send_subvolume(part, parent, to));
  return ok();
}

}  // namespace muster::instances
