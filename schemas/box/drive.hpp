#pragma once
#include "schemas/box/limits.hpp"
#include "schemas/records.hpp"

namespace muster::instances {

enum class drive_kind : unsigned char {
  root,
  disk,
  cdrom,
  share,  ///< a directory that the guest mounts
  last = share
};

/// A disk device of a VM, as parsed values.
struct drive {
  std::string device{};
  drive_kind kind = drive_kind::disk;
  std::string pool{};    ///< empty unless the source is a volume
  std::string source{};  ///< a volume, a path of the host, or a CD-ROM such as cloud-init:config
  std::string bus{};     ///< `io.bus`; empty if unset
  std::string cache{};   ///< `io.cache`; empty if unset
  std::string wwn{};
  bool is_read_only = false;
  bool is_shared = false;  ///< other VMs may have the volume attached at the same time
  std::optional<std::uint64_t> size_bytes{};
  std::uint64_t state_bytes_max = 0;  ///< limits the saved memory; 0 means no limit
  drive_throttle read{};
  drive_throttle write{};
  /// The I/O limits as the hardware file stores them. That file outlives an upgrade.
  string_map stored_limits{};
  bool operator==(const drive&) const = default;

  /// Returns whether the source names a CD-ROM that muster generates.
  [[nodiscard]] bool is_generated() const { return pool.empty() && !source.starts_with('/'); }
};

}  // namespace muster::instances
