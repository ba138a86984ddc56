#pragma once
#include "storage/driver_volumes/anchors.hpp"
#include "storage/instances/replicas_core.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"

/// Detects writes to instances in pools that have snapshots.
namespace muster::replicas {

/// Compares an instance and its volumes with the snapshots of one sync. Anything that cannot be
/// read counts as a change.
class change_detector {
public:
  change_detector(const std::string& store, const std::string& directory,
                  const instances::sync_manifest& sync);

  /// Returns the pool if a volume driver manages it, and nothing for btrfs.
  [[nodiscard]] const std::optional<storage::volume_pool>& driver_pool() const {
    return driver_pool_;
  }
  /// Returns whether the checks are cheap enough to run every second.
  [[nodiscard]] bool is_quick() const {
    return !driver_pool_ || driver_pool_->driver->detects_changes_quickly();
  }
  /// Passes cached writes on to the volume driver. Does nothing on btrfs.
  [[nodiscard]] status flush_volumes() const;
  /// Returns whether anything differs. May miss the writes since the volumes and then the pool were
  /// last flushed.
  [[nodiscard]] bool has_changed() const;

private:
  struct disk {
    std::string live_path;
    std::optional<storage::subvolume_facts> snapshot{};  ///< on btrfs
    std::optional<storage::anchor> checkpoint{};         ///< with a volume driver
    std::optional<storage::anchor> live{};               ///< with a volume driver
  };
  std::optional<storage::volume_pool> driver_pool_;
  std::vector<disk> disks_;
};

}  // namespace muster::replicas
