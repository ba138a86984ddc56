#pragma once
#include "actors/host/limits/id_ranges.hpp"

#include <sys/types.h>

/// Users and groups of this server that unprivileged containers have. For the helper process.
namespace muster::instances {

/// What /etc/subuid and /etc/subgid grant to `user`. @errors errc::refused with what to do.
result<id_range> granted_range(const std::string& user);

/// By which the container's files are shown while it does not run, and new ones lie on the disk:
/// those that all share, whatever it runs with.
result<id_range> file_ids_of(const container& c);
/// Returns the id range of the files on disk in `tree`, a root file system or its upper layer.
id_range ids_on_disk(const std::string& tree);

/// The configuration key in which musterd names the pools that hang, separated by commas.
constexpr const char* hanging_pools_key = "volatile.hanging_pools";
/// Returns `c` with that key, if `take_ids` would read other containers' pools.
container with_hanging_pools(container c);

/// Those that it is to run with from now on. Ids of its own are noted in its folder, and nobody
/// else gets them. @errors errc::refused
result<id_range> take_ids(const container& c);
/// Those of a container that runs.
id_range ids_inside(pid_t init);

/// Keeps `take_ids` for `c` from choosing a range that a container in another data directory has.
status avoid_ids_of(const std::string& other_data_dir, const container& c);

}  // namespace muster::instances
