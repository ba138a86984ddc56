#pragma once
#include "actors/workflows/volumes/volume_work.hpp"

/// Backups of custom volumes. A backup is only a file on the volume's member, and has no record.
/// The file's mode encodes its properties: an executable file expires at its modification time, and
/// a writable file contains no snapshots.
namespace muster::workflows {

struct volume_backup {
  std::string name;
  std::uint64_t made_ms = 0;
  std::uint64_t expires_ms = 0;
  bool volume_only = false;
};

/// The files to pack into a backup, with their names.
struct packed_volume {
  volume of;
  volumes::places files;
  std::vector<std::string> names;
  std::string index;
  std::string compression;
};

/// Returns the directory of a volume's backups on its member.
std::string backups_of(const context& ctx, const state_view& s, const volume& v);
std::optional<volume_backup> inspect_backup(const std::string& directory, const std::string& name);
/// Lists the backups in a directory, sorted by name, including those that are being created.
std::vector<volume_backup> backups_in(const std::string& directory);
/// Deletes unfinished backups. Call this function only at startup, when no backup is being created.
void drop_unfinished_backups(const context& ctx);
/// Deletes this member's expired backups.
void drop_expired_backups(const context& ctx);
/// Makes the backups visible to users as backups/custom/POOL/PROJECT_VOLUME.
void update_backup_links(const context& ctx);
/// Passes a consistent backup to `take`. The backup of an ISO volume is the ISO file. Blocks the
/// calling thread.
status stream_volume_backup(const context& ctx, const caller& by, const packed_volume& what,
                            const part_sink& take);
/// Creates a backup, which appears under its name once it is complete. Blocks the calling thread.
status make_volume_backup(const context& ctx, const caller& by, const packed_volume& what,
                          const std::string& directory, const volume_backup& as);
/// Stores a backup that another member sends. Blocks the calling thread.
/// @errors errc::conflict: the name is taken
status receive_volume_backup(const context& ctx, const std::string& directory,
                             const volume_backup& as, const part_source& read);
/// Renames a backup.
/// @errors errc::conflict: another backup has that name, or is being created under it
status rename_volume_backup(const std::string& directory, const std::string& name,
                            const std::string& next);
/// Transfers the backups that the volume `was` had in `cluster` to its replacement `now`.
void adopt_backups(const context& ctx, const state_view& s, const std::string& cluster,
                   const volume& was, const volume& now);

/// Unpacks the directories `names` of a backup file, and checks that a block volume has its disk.
status unpack_volume(const std::string& file, const std::vector<std::string>& names, bool is_block,
                     const volumes::places& to, const std::string& cluster);

}  // namespace muster::workflows
