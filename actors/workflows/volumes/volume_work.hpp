#pragma once
#include "actors/pools/volumes/volume_files.hpp"
#include "actors/workflows/context.hpp"

/// Creates, changes and deletes this member's custom volumes. A volume's files are created before a
/// record refers to them, and deleted only after no record refers to them.
namespace muster::workflows {

volumes::place place_of(const context& ctx, const state_view& s, const volume& v);
volumes::places places_of(const context& ctx, const std::string& pool,
                          const std::vector<std::string>& uuids);
/// Returns the cluster's uuid, which is stored beside the files of each volume.
std::string cluster_of(const state_view& s);
/// Writes the volume's current record beside its files, so that it can be recovered if the record
/// is lost.
void write_volume_record(const context& ctx, const row_key& v);
/// Fails if a running VM has the volume open, even if its configuration no longer names the volume.
status check_closed(const context& ctx, const volume& v);
/// Locks a volume that no running instance uses, and fails if the volume is in use. See
/// `volumes::take_at_rest`.
result<volumes::volume_lock> lock_unused_volume(const context& ctx, const volume& v);
/// Locks an unused volume like `lock_unused_volume`, and also ends its SFTP sessions, because the
/// files will be replaced or moved.
result<volumes::volume_lock> lock_for_replacement(const context& ctx, const volume& v);
/// Opens an SFTP connection to the volume's files.
/// @errors errc::busy: an operation is working on the whole volume
result<int> begin_file_session(const context& ctx, const volume& v);
/// Enforces the volume's size limit, or raises a warning if that is not possible.
void enforce_size(const context& ctx, const row_key& v);

/// Creates an empty volume. A failure leaves nothing behind. This function and all functions below
/// block the calling thread.
status make_volume(const context& ctx, const caller& by, const volume& v);
/// A function that creates the files of a volume and its snapshots in the given directories. The
/// first directory is the volume's own.
using volume_filler = std::function<status(const volumes::places&, const std::string& cluster)>;
/// Creates a volume from the files that `fill` writes. If `v` is the record of an existing volume,
/// replaces that volume's files.
status create_volume_from_files(const context& ctx, const caller& by, const volume& v,
                                const std::vector<volume_snapshot>& kept,
                                const volume_filler& fill);
status snapshot_volume(const context& ctx, const caller& by, const volume& v,
                       const volume_snapshot& made);
/// Restores the volume to one of its snapshots.
status restore_volume(const context& ctx, const caller& by, const volume& v,
                      const volume_snapshot& from);
/// Deletes the volume with its snapshots and backups. The files go to the trash.
status delete_volume(const context& ctx, const caller& by, const volume& v);

/// Runs `erase`, which deletes the records of the volumes, then moves their files to the trash.
status delete_volumes_by(const context& ctx, const std::vector<volume>& all,
                         const std::function<result<outcome>()>& erase);
/// Replaces the volume's files with those of an empty volume.
status rebuild_volume(const context& ctx, const caller& by, const volume& v);
/// Gives newly attached dependent volumes a snapshot for each snapshot of the instance.
status add_missing_dependent_snapshots(const context& ctx, const caller& by, const instance& i);

}  // namespace muster::workflows
