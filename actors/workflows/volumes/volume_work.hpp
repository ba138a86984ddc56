#pragma once
#include "actors/volumes/volume_files.hpp"
#include "actors/workflows/context.hpp"

/// Custom volumes of this member. Their files are there before a record names them, and go after
/// none does.
namespace muster::workflows {

/// Its snapshots lie there.
inline project_id within(const volume& v) { return {v.head.id.value}; }

volumes::place place_of(const context& ctx, const state_view& s, const volume& v);
volumes::places places_of(const context& ctx, const std::string& pool,
                          const std::vector<std::string>& uuids);
/// Uuid of the cluster, which is noted beside files.
std::string cluster_of(const state_view& s);
/// Writes beside its files what its record says from now on: by that it is found again if the
/// record is lost.
void note_volume(const context& ctx, const row_key& v);
/// See volumes::take_at_rest.
result<volumes::volume_lock> take_at_rest(const context& ctx, const volume& v);
/// The same, and sessions with its files end: it is to have others, or to lie elsewhere.
result<volumes::volume_lock> take_to_replace(const context& ctx, const volume& v);
/// A connection to its files, by SFTP. @errors errc::busy: somebody works on all of them
result<int> begin_file_session(const context& ctx, const volume& v);
/// Where nothing can, a warning says so.
void hold_to_size(const context& ctx, const row_key& v);

/// A new empty one. What fails leaves nothing. Blocks, as all below.
status make_volume(const context& ctx, const caller& by, const volume& v);
/// Makes the files of a volume and its snapshots, the volume's at the first place.
using volume_filler = std::function<status(const volumes::places&, const std::string& cluster)>;
/// A new one with them, or one that is there (`v` has its head) and has others from then on.
status make_filled(const context& ctx, const caller& by, const volume& v,
                   const std::vector<volume_snapshot>& kept, const volume_filler& fill);
status snapshot_volume(const context& ctx, const caller& by, const volume& v,
                       const volume_snapshot& made);
/// It becomes what it was at a snapshot of its own.
status restore_volume(const context& ctx, const caller& by, const volume& v,
                      const volume_snapshot& from);
/// With its snapshots and backups, which go to the trash.
status delete_volume(const context& ctx, const caller& by, const volume& v);

}  // namespace muster::workflows
