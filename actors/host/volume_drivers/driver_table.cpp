#include "actors/host/volume_drivers/driver_table.hpp"

#include "schemas/volume_driver_table.hpp"

#include <array>

#define MUSTER_ROW(NAME, ACCESS)          \
  namespace muster::NAME {                \
  const storage::volume_driver& driver(); \
  }
MUSTER_VOLUME_DRIVERS(MUSTER_ROW)
#undef MUSTER_ROW

namespace muster::host {

std::span<const storage::volume_driver* const> volume_drivers() {
#define MUSTER_ROW(NAME, ACCESS) &muster::NAME::driver(),
  static const std::array all{MUSTER_VOLUME_DRIVERS(MUSTER_ROW)};
#undef MUSTER_ROW
  return all;
}

}  // namespace muster::host
