#include "actors/host/limits/rates.hpp"
#include "actors/host/process/process.hpp"
#include "actors/host/volume_drivers/driver_table.hpp"
#include "actors/pools/pool_driver.hpp"

namespace muster::keeper {

pool_driver dir_driver();
pool_driver btrfs_driver();
pool_driver tmpfs_driver();
pool_driver volume_pool_driver(const storage::volume_driver& of);

namespace {

pool_driver with_copy_keys(pool_driver d) {
  using namespace key_columns;
  constexpr value_kind rate{"string",
                            [](std::string_view v) { return instances::copy_rate(v).has_value(); }};
  d.keys.insert(
      d.keys.end(),
      {{"rsync.bwlimit", rate, acts, harmless, denied,
        "Bandwidth limit per second for copies to other servers, such as 500 (KiB) or 20M", "0"},
       {"rsync.compression", values::flag, acts, harmless, denied,
        "Whether copies to and from other servers are compressed", "true"}});
  return d;
}

}  // namespace

const std::vector<pool_driver>& pool_drivers() {
  static const auto all = [] {
    std::vector<pool_driver> drivers{with_copy_keys(dir_driver()), with_copy_keys(btrfs_driver()),
                                     tmpfs_driver()};
    for (const auto* one : host::volume_drivers())
      drivers.push_back(with_copy_keys(volume_pool_driver(*one)));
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
