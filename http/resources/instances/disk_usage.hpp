#pragma once
#include "schemas/box/container.hpp"
#include "schemas/expanded.hpp"

#include <cstdint>
#include <map>

/// Reports the usage and the size of disks and volumes on this member.
namespace muster::http {

struct disk_state {
  std::int64_t used = -1;   ///< -1: the pool does not track it
  std::uint64_t total = 0;  ///< 0: no size is set
};

disk_state state_of_volume(const state_view& s, const volume& v, const std::string& data_dir);
/// Returns the state of the root disk and the attached volumes, by device name.
std::map<std::string, disk_state> states_of_disks(const state_view& s, const instance& i,
                                                  const instances::container& c);

}  // namespace muster::http
