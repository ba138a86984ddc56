#include "actors/instances/start_failures.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/instances/container_files.hpp"

#include <algorithm>
#include <net/if.h>
#include <unistd.h>

namespace muster::instances {

bool is_fault_of_host(const container& c, const failure& why) {
  if (why.code == errc::unavailable || why.code == errc::not_found || why.code == errc::corrupt)
    return true;
  const auto directory = container_directory(c.data_dir, c.id);
  const auto identity = load_container_identity(directory);
  // The instance's own directory may have a quota, which only its project can exceed.
  if (!identity || !check_container_identity(*identity, c) ||
      !storage::check_room(directory + "/..", 0))
    return true;
  // The interface of a physical NIC leaves the host while the instance runs.
  if (std::ranges::any_of(c.nics, [](const nic& n) {
        return (n.type == nic_type::veth || n.type == nic_type::macvlan ||
                n.type == nic_type::ipvlan) &&
               !n.link.empty() && ::if_nametoindex(n.link.c_str()) == 0;
      }))
    return true;
  return std::ranges::any_of(c.disks, [](const disk& d) {
    return !d.host_path.empty() && ::access(d.host_path.c_str(), F_OK) != 0;
  });
}

}  // namespace muster::instances
