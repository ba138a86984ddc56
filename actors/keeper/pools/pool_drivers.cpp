#include "actors/instances/box/process.hpp"
#include "actors/keeper/pools/pool_driver.hpp"

namespace muster::keeper {

pool_driver dir_driver();
pool_driver btrfs_driver();
pool_driver tmpfs_driver();

const std::vector<pool_driver>& pool_drivers() {
  static const std::vector<pool_driver> all{dir_driver(), btrfs_driver(), tmpfs_driver()};
  return all;
}

std::vector<std::string_view> available_pool_drivers() {
  std::vector<std::string_view> all;
  for (const auto& d : pool_drivers())
    if (std::all_of(d.programs.begin(), d.programs.end(), instances::has_program))
      all.push_back(d.name);
  return all;
}

}  // namespace muster::keeper
