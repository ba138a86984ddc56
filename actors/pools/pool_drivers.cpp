#include "actors/host/process/process.hpp"
#include "actors/host/volume_drivers/driver_table.hpp"
#include "actors/pools/pool_driver.hpp"

namespace muster::keeper {

pool_driver dir_driver();
pool_driver btrfs_driver();
pool_driver tmpfs_driver();
pool_driver volume_pool_driver(const storage::volume_driver& of);

const std::vector<pool_driver>& pool_drivers() {
  static const auto all = [] {
    std::vector<pool_driver> drivers{dir_driver(), btrfs_driver(), tmpfs_driver()};
    for (const auto* one : host::volume_drivers()) drivers.push_back(volume_pool_driver(*one));
    return drivers;
  }();
  return all;
}

std::vector<std::string_view> available_pool_drivers() {
  std::vector<std::string_view> all;
  for (const auto& d : pool_drivers())
    if (std::all_of(d.programs.begin(), d.programs.end(), host::has_program)) all.push_back(d.name);
  return all;
}

}  // namespace muster::keeper
