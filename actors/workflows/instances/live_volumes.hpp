#pragma once
#include "actors/host/qemu/hardware.hpp"
#include "actors/workflows/volumes/volume_arrivals.hpp"

namespace muster::workflows {

/// The custom volumes that move with a virtual machine in a live migration. Snapshots and read-only
/// volumes are sent in advance. A writable volume is created empty on the target, and QEMU mirrors
/// its contents.
class live_volumes {
public:
  live_volumes(const context& ctx, const caller& by, member to)
      : ctx_(ctx), by_(by), to_(std::move(to)) {}

  /// Chooses and locks the volumes to move. A volume stays on this member if the target already has
  /// a volume of the same name.
  status plan(const instance& i, const instances::vms::hardware& has);
  /// Returns one line "OLD_UUID NEW_UUID" for each moving volume and snapshot, as the contents of
  /// the file `moved_volumes_name`.
  [[nodiscard]] std::string uuid_lines() const;
  [[nodiscard]] bool empty() const { return volumes_.empty(); }
  [[nodiscard]] status send() const;
  /// Checks that the target still has the volumes' files, and asks it to keep them for another 15
  /// minutes.
  [[nodiscard]] status keep_waiting() const;
  /// Marks the local files of the volumes as moved. They are kept until the target confirms that it
  /// has its copies.
  status mark_moved() const;
  /// Undoes `mark_moved`, and asks the target to remove the volumes that it has received.
  void abandon() const;

private:
  struct moving_volume {
    row_key key;
    volumes::places from;  ///< the directory of the volume, then those of its snapshots
    arrival there;
    /// Size of the disk that QEMU mirrors; 0 if the guest does not write to the volume.
    std::uint64_t mirrored_bytes = 0;
  };
  [[nodiscard]] status send_one(const moving_volume& v) const;

  const context& ctx_;
  const caller& by_;
  const member to_;
  std::vector<moving_volume> volumes_;
  std::vector<volumes::volume_lock> locks_;
};

}  // namespace muster::workflows
