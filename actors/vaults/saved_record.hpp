#pragma once
#include "actors/vaults/restic.hpp"
#include "schemas/state_view.hpp"

/// The records of an instance or volume at the time of a backup. They are stored beside the files
/// as JSON, so that they are readable with restic alone.
namespace muster::workflows {

inline constexpr const char* saved_record_name = "record.json";

struct saved_volume {
  std::string pool;
  volume row;
  /// Identifies the volume across renames (see `volume_origin`); empty in backups of earlier
  /// releases.
  std::string origin{};
  std::uint64_t bytes = 0;  ///< disk space that the volume's files occupy; 0: unknown
  /// Returns the directory of the volume's files in the backup.
  [[nodiscard]] std::string folder() const { return "volumes/" + pool + "/" + row.name; }
};

struct saved_record {
  project in;
  std::optional<instance> it;  ///< the saved instance; absent if the backup holds only a volume
  std::vector<profile> profiles{};
  std::vector<saved_volume> volumes{};
  std::uint64_t root_bytes = 0;  ///< disk space that the root disk's files occupy; 0: unknown
  /// Path patterns from the vault's `exclude` key, which apply to containers only.
  std::vector<std::string> excluded{};

  /// Returns the devices of the instance, including those of its saved profiles.
  [[nodiscard]] device_map devices() const;
  /// Returns the origin and the full name of each saved volume, as the backup's tags list them.
  [[nodiscard]] std::vector<contained_volume> contained() const;
  /// Returns `excluded` as patterns of paths in the backup.
  [[nodiscard]] std::vector<std::string> excluded_in_backup() const;
};

/// Returns the records to save, or nothing if the object is deleted.
/// @param of an instance or a volume
std::optional<saved_record> record_to_save(const state_view& s, const row_key& of,
                                           const std::string& data_dir);
std::string text_of(const saved_record& r);
/// Parses the text of record.json. The field `head` of each parsed record is empty, so the records
/// have no ids or times.
/// @errors errc::corrupt
result<saved_record> read_saved_record(const std::string& text);
/// Reads and parses record.json from the backup `id`. Blocks the calling thread.
result<saved_record> read_saved_record(const repository& repo, const std::string& id);

}  // namespace muster::workflows
