#pragma once
#include "actors/workflows/volumes/volume_work.hpp"

/// Backups of custom volumes: files on the member that has the volume, and nothing else. One that
/// can be executed goes at its modification time; it can be written to if it has no snapshots.
namespace muster::workflows {

struct volume_backup {
  std::string name;
  std::uint64_t made_ms = 0;
  std::uint64_t expires_ms = 0;
  bool volume_only = false;
};

/// What is packed, under which names.
struct packed_volume {
  volume of;
  volumes::places files;
  std::vector<std::string> names;
  std::string index;
  std::string compression;
};

/// Where backups of a volume lie on the member that has it.
std::string backups_of(const context& ctx, const state_view& s, const volume& v);
std::optional<volume_backup> look_at_backup(const std::string& folder, const std::string& name);
/// By name, with those that are being made.
std::vector<volume_backup> backups_in(const std::string& folder);
/// At the start, when nobody makes any.
void drop_unfinished_backups(const context& ctx);
/// Those of this member whose time is over.
void drop_expired_backups(const context& ctx);
/// People find them as backups/custom/POOL/PROJECT_VOLUME.
void show_backup_names(const context& ctx);
/// Under its name once it is whole. Blocks.
status make_volume_backup(const context& ctx, const caller& by, const packed_volume& what,
                          const std::string& folder, const volume_backup& as);
/// Stores a backup that another member sends. Blocks. @errors errc::conflict: the name is taken
status receive_volume_backup(const context& ctx, const std::string& folder, const volume_backup& as,
                             const instances::part_source& read);
/// @errors errc::conflict: another one has that name, or is being made under it
status rename_volume_backup(const std::string& folder, const std::string& name,
                            const std::string& next);
/// Those that a volume had in that cluster become those of `now`, which has taken its place.
void take_up_backups(const context& ctx, const state_view& s, const std::string& cluster,
                     const volume& was, const volume& now);

}  // namespace muster::workflows
