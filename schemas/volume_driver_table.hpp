#pragma once
#include <cstdint>
#include <string_view>

/// The driver table. Each row names a directory of actors/host/volume_drivers, which defines
/// `muster::NAME::driver()`. The table is here because the state machine needs its second column.
#define MUSTER_VOLUME_DRIVERS(ROW) \
  ROW(zfs, local)                  \
  ROW(lvm, local)                  \
  ROW(ceph, exclusive)             \
  ROW(cephfs, concurrent)

namespace muster {

/// The members that can use a volume.
enum class volume_access : std::uint8_t {
  local,      ///< the member that has the disks
  exclusive,  ///< any member, one at a time
  concurrent  ///< all members at once
};

constexpr volume_access access_of_driver(std::string_view driver) {
#define MUSTER_ROW(NAME, ACCESS) \
  if (driver == #NAME) return volume_access::ACCESS;
  MUSTER_VOLUME_DRIVERS(MUSTER_ROW)
#undef MUSTER_ROW
  return volume_access::local;
}

}  // namespace muster
