#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// Tracks which directories this server may delete when the cluster state has no record for them.
/// After a restore, recovery, reset or join, the cluster state may not know the files on the
/// server's disks. Each such event starts a new lineage, whose id is in DIR/set-back. Files from an
/// earlier lineage or from elsewhere may be needed although they have no record, so they are kept.
namespace muster::storage {

/// Starts a new lineage after a restore, recovery, reset or join. Directories that exist at this
/// point are kept even if the cluster state has no record for them.
status begin_new_lineage(const std::string& data_dir);
/// Returns the id of the current lineage, which is the period since the last restore, recovery,
/// reset or join. Returns an empty string for the first lineage, or if the id was discarded.
std::string lineage_id_of(const std::string& data_dir);

/// Notes that a directory with a provenance file has had a record at this index of the Raft log.
void note_recorded_index(const std::string& data_dir, std::uint64_t index);
/// Returns whether a log that ends at `last_index` is older than the provenance files. Those files
/// would then give up directories whose records were never deleted.
bool has_provenance_beyond(const std::string& data_dir, std::uint64_t last_index);

/// The content of the provenance file DIR/begun/NAME. The file shows that this server created the
/// directory NAME of an instance or volume, or had a record for it, and exists until the directory
/// is discarded. The file is stored outside that directory, because a file inside would also appear
/// in a copy of the directory that someone restores from a backup.
struct provenance {
  std::string lineage_id;
  /// A random token from the directory's creation, which is also stored in the directory.
  std::string creation_token;
  /// A random token that is set after another member has sent the directory, while that member has
  /// yet to commit the record that refers to the directory.
  std::string arrival_token{};
  /// Entries of the directory that are kept although they have no record.
  std::vector<std::string> spared{};
  /// After a move, the UUID of the copy on the other member. The local files are kept until that
  /// member has the copy.
  std::string moved_to{};
  /// A random token that is set while the directory is restored from the trash and has no record.
  std::string undelete_token{};
  bool operator==(const provenance&) const = default;
};
std::optional<provenance> load_provenance(const std::string& data_dir,
                                          const std::string& directory);
status store_provenance(const std::string& data_dir, const std::string& directory,
                        const provenance& what);

/// Records that this server creates the directory in the current lineage. Returns the creation
/// token, which the caller stores in the directory.
std::string record_creation(const std::string& data_dir, const std::string& directory);
/// Returns whether this server created the directory since the last restore, recovery, reset or
/// join.
/// @param creation_token the token stored in the directory
bool is_created_here(const std::string& data_dir, const std::string& directory,
                     const std::string& creation_token);
/// Removes the provenance file of a directory that is discarded or may have to be kept. Without
/// that file, the directory is never deleted automatically, even if it reappears.
void remove_provenance(const std::string& data_dir, const std::string& directory);
/// Creates provenance files for the directories of an earlier release, which wrote no such files.
/// Covers only the directories that the earlier release would have deleted once they had no record.
/// Only the first call has an effect.
void record_legacy_provenance(const std::string& data_dir,
                              const std::vector<std::string>& directories);

/// Records that the directory was received from another member, which is about to write its record
/// to the cluster state. The sender may stall, so the directory is kept for a long time.
status record_arrival(const std::string& data_dir, const std::string& directory);

/// Records durably that the directory is about to be restored from the trash. If the undelete is
/// interrupted before it commits the record, the directory returns to the trash.
/// @param creation_token the token stored in the directory
status record_undelete(const std::string& data_dir, const std::string& directory,
                       const std::string& creation_token);

/// Returns whether an image file, which can be fetched again, existed before the last restore,
/// recovery, reset or join.
bool predates_lineage(const std::string& data_dir, const std::string& file);

}  // namespace muster::storage
