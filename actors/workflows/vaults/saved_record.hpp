#pragma once
#include "actors/workflows/vaults/restic.hpp"
#include "schemas/state_view.hpp"

/// The records of an instance or volume at the time of a backup. They are stored beside the files
/// as JSON, so that they are readable with restic alone.
namespace muster::workflows {

inline constexpr const char* saved_record_name = "record.json";

struct saved_volume {
  std::string pool;
  volume row;
  std::string origin{};     ///< see `volume_origin`; empty in backups of earlier releases
  std::uint64_t bytes = 0;  ///< space allocated by its files; 0: unknown
  /// Returns the directory of the volume's files in the backup.
  [[nodiscard]] std::string folder() const { return "volumes/" + pool + "/" + row.name; }
};

struct saved_record {
  project in;
  std::optional<instance> it;  ///< none: the backup holds only a volume
  std::vector<profile> profiles{};
  std::vector<saved_volume> volumes{};
  std::uint64_t root_bytes = 0;         ///< as `saved_volume::bytes`
  std::vector<std::string> excluded{};  ///< the vault's key `exclude`, for a container

  /// Returns the devices of the instance, including those of its saved profiles.
  [[nodiscard]] device_map devices() const;
  /// Returns the volumes as the repository lists them.
  [[nodiscard]] std::vector<contained_volume> contained() const;
  /// Returns `excluded` as patterns of paths in the backup.
  [[nodiscard]] std::vector<std::string> excluded_in_backup() const;
};

/// Returns the records to save, or nothing if the object is deleted.
/// @param of an instance or a volume
std::optional<saved_record> record_to_save(const state_view& s, const row_key& of,
                                           const std::string& data_dir);
std::string text_of(const saved_record& r);
/// Parses saved records. They have no record heads.
/// @errors errc::corrupt
result<saved_record> read_saved_record(const std::string& text);
/// Reads the record of the backup `id`. Blocks.
result<saved_record> read_saved_record(const repository& repo, const std::string& id);

}  // namespace muster::workflows
