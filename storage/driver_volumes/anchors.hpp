#pragma once
#include "storage/driver_pools/volume_pools.hpp"

#include <functional>
#include <system_error>

/// An anchor is a directory that stands for a volume or a checkpoint of a volume driver. A volume
/// is mounted on its anchor. Anchors are renamed and deleted like other directories, so the code
/// that arranges instances, snapshots and the trash is the same for all drivers.
namespace muster::storage {

struct anchor {
  volume_pool pool;
  volume_id id;
  std::string path;

  /// Returns a value that is stored with the anchor, or an empty text.
  [[nodiscard]] std::string attribute(const std::string& name) const;
  [[nodiscard]] status set_attribute(const std::string& name, const std::string& value) const;
  [[nodiscard]] status mount() const;
  [[nodiscard]] mounted_volume with_config() const;
};

/// The attribute with the driver's keys for the volume.
inline constexpr const char* config_attribute = "config";
/// A copy of the volume's size limit, so that reading the usage starts no program.
inline constexpr const char* limit_attribute = "limit";

/// If an anchor in a shared pool has this attribute, removing the anchor keeps the volume.
inline constexpr const char* borrowed_attribute = "borrowed";

std::optional<anchor> find_anchor(const std::string& path);
std::vector<anchor> anchors_below(const volume_pool& pool, const std::string& directory);
/// Returns the pool in which an anchor can be created as `path`.
std::optional<volume_pool> pool_for_anchor(const std::string& path);
/// Creates an anchor under a temporary name, lets `fill` create its volume or checkpoint, and
/// renames the anchor to `path`. After a failure or a crash, the volume is deleted.
/// @param id an empty family or name stands for a new one. If the name is given, the volume exists
/// already, and the anchor gets `borrowed_attribute`
status create_anchor(const std::string& path, volume_id id,
                     const std::function<status(const anchor&)>& fill);

/// Like rename(2), but also for an anchor.
int rename_tree(const std::string& from, const std::string& to);
void rename_tree(const std::string& from, const std::string& to, std::error_code& failed);
/// Like `std::filesystem::remove_all`, but also deletes the volumes of the anchors in the tree.
void remove_tree(const std::string& path, std::error_code& failed);

/// Mounts the volumes of a local pool, completes interrupted deletions, and measures the pool.
/// Continues after an error, and returns the first error.
status maintain_volume_pool(const volume_pool& pool);

}  // namespace muster::storage
