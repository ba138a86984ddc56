#pragma once
#include "schemas/basic/result.hpp"

#include <optional>
#include <string>
#include <vector>

/// After a restore, recovery, reset or join, a server's cluster state may not know the files on its
/// disks. Each such event starts a new "life", whose id is in DIR/set-back. Files from an earlier
/// life or from elsewhere may be needed although they have no record, so they are kept.
namespace muster::storage {

/// Starts a new life.
status begin_new_lineage(const std::string& data_dir);
/// Returns the id of the current life; empty for the first life, or if the id was discarded.
std::string lineage_id_of(const std::string& data_dir);

/// DIR/begun/NAME records that this server created the directory NAME of an instance or volume, or
/// had a record for it. The file exists until the directory is discarded. It is stored outside the
/// directory, because a restored copy would have the same content.
struct provenance {
  std::string life;
  std::string birth;                  ///< a token that is also stored in the directory
  std::string arrival{};              ///< a token of the sender, who is about to write the record
  std::vector<std::string> spared{};  ///< contents that have no record but are kept
  /// The UUID under which the record names another member's copy. The local files are kept until
  /// that member has the copy.
  std::string moved_to{};
  bool operator==(const provenance&) const = default;
};
std::optional<provenance> load_provenance(const std::string& data_dir,
                                          const std::string& directory);
status store_provenance(const std::string& data_dir, const std::string& directory,
                        const provenance& what);

/// Records that the directory is created in this life. Returns the token to store in it.
std::string record_creation(const std::string& data_dir, const std::string& directory);
/// Returns whether this server created the directory in this life.
/// @param creation_token the token stored in the directory
bool is_created_here(const std::string& data_dir, const std::string& directory,
                     const std::string& creation_token);
/// Removes the entry of a directory that is discarded or may have to be kept. Without an entry, the
/// directory is never deleted automatically, even if it reappears.
void remove_provenance(const std::string& data_dir, const std::string& directory);
/// Creates entries for directories of an earlier version that wrote none: those that it would have
/// deleted if they had no record. Only the first call has an effect.
void record_legacy_provenance(const std::string& data_dir,
                              const std::vector<std::string>& directories);

/// Records that the directory's sender is about to write its record. The sender may stall, so the
/// directory is kept for a long time.
status record_arrival(const std::string& data_dir, const std::string& directory);

/// Returns whether an image file, which can be fetched again, existed before this life.
bool predates_lineage(const std::string& data_dir, const std::string& file);

}  // namespace muster::storage
