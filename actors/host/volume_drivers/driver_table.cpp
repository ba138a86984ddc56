#include "actors/host/volume_drivers/driver_table.hpp"

#include "actors/host/volume_drivers/ceph/ceph_driver.hpp"
#include "actors/host/volume_drivers/cephfs/cephfs_driver.hpp"
#include "actors/host/volume_drivers/lvm/lvm_driver.hpp"
#include "actors/host/volume_drivers/zfs/zfs_driver.hpp"

#include <array>

namespace muster::host {

std::span<const storage::volume_driver* const> volume_drivers() {
  static const std::array all{&zfs::driver(), &lvm::driver(), &ceph::driver(), &cephfs::driver()};
  return all;
}

}  // namespace muster::host
