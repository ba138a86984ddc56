#pragma once
#include "actors/instances/vms/hardware.hpp"
#include "actors/workflows/volumes/volume_arrivals.hpp"

namespace muster::workflows {

/// The custom volumes that go along with a virtual machine in a live move. Their snapshots and
/// read-only volumes are sent ahead. A writable volume arrives empty, and QEMU mirrors it.
class live_volumes {
public:
  live_volumes(const context& ctx, const caller& by, member to)
      : ctx_(ctx), by_(by), to_(std::move(to)) {}

  /// Chooses and locks the volumes. A volume whose name the target has already stays here.
  status plan(const instance& i, const instances::vms::hardware& has);
  /// Returns the text of `moved_volumes_name`.
  [[nodiscard]] std::string uuid_lines() const;
  [[nodiscard]] bool empty() const { return volumes_.empty(); }
  [[nodiscard]] status send() const;
  /// Checks that the target still has the files, and has it keep them for another 15 minutes.
  [[nodiscard]] status keep_waiting() const;
  /// Marks the files here as moved: they stay until the target confirms its own.
  void mark_moved() const;
  /// Takes the marks back and removes what the target has received.
  void abandon() const;

private:
  struct moving_volume {
    row_key key;
    volumes::places from;  ///< the volume, then its snapshots
    arrival there;
    std::uint64_t mirrored_bytes = 0;  ///< 0: the guest does not write to it
  };
  [[nodiscard]] status send_one(const moving_volume& v) const;

  const context& ctx_;
  const caller& by_;
  const member to_;
  std::vector<moving_volume> volumes_;
  std::vector<volumes::volume_lock> locks_;
};

}  // namespace muster::workflows
