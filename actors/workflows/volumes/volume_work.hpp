#pragma once
#include "actors/volumes/volume_files.hpp"
#include "actors/workflows/context.hpp"

/// This member's custom volumes. Their files are created before a record refers to them, and
/// deleted after no record does.
namespace muster::workflows {

/// Returns the scope under which the volume's snapshots are stored.
inline project_id within(const volume& v) { return {v.head.id.value}; }

volumes::place place_of(const context& ctx, const state_view& s, const volume& v);
volumes::places places_of(const context& ctx, const std::string& pool,
                          const std::vector<std::string>& uuids);
/// Returns the cluster's uuid, which is recorded beside the files.
std::string cluster_of(const state_view& s);
/// Writes the volume's current record beside its files, so that it can be recovered if the record
/// is lost.
void write_volume_record(const context& ctx, const row_key& v);
/// Fails if a running VM has the volume open, even if its configuration no longer names the volume.
status check_closed(const context& ctx, const volume& v);
/// See volumes::take_at_rest.
result<volumes::volume_lock> lock_unused_volume(const context& ctx, const volume& v);
/// Like `lock_unused_volume`, but also ends the file sessions, because the files will be replaced
/// or moved.
result<volumes::volume_lock> lock_for_replacement(const context& ctx, const volume& v);
/// Opens an SFTP connection to the volume's files.
/// @errors errc::busy: an operation is working on the whole volume
result<int> begin_file_session(const context& ctx, const volume& v);
/// Enforces the volume's size limit, or raises a warning if that is not possible.
void enforce_size(const context& ctx, const row_key& v);

/// Creates an empty volume. A failure leaves nothing behind. Blocks, as do all functions below.
status make_volume(const context& ctx, const caller& by, const volume& v);
/// Creates the files of a volume and its snapshots. The first place is the volume's.
using volume_filler = std::function<status(const volumes::places&, const std::string& cluster)>;
/// Creates a volume from the files that `fill` writes, or replaces the files of an existing volume
/// (`v` has its record head).
status make_filled(const context& ctx, const caller& by, const volume& v,
                   const std::vector<volume_snapshot>& kept, const volume_filler& fill);
status snapshot_volume(const context& ctx, const caller& by, const volume& v,
                       const volume_snapshot& made);
/// Restores the volume to one of its snapshots.
status restore_volume(const context& ctx, const caller& by, const volume& v,
                      const volume_snapshot& from);
/// Deletes the volume with its snapshots and backups. The files go to the trash.
status delete_volume(const context& ctx, const caller& by, const volume& v);

}  // namespace muster::workflows
