#pragma once
#include "schemas/box/requests.hpp"
#include "storage/images/image_writer.hpp"
#include "storage/instances/container_files.hpp"
#include "tools/box/files/mounts.hpp"

/// Tarballs of containers, written to descriptor 1 by a helper process. What a container holds is
/// read as its own root, and owners are as it sees them.
namespace muster::instances {

/// Mounts stay in a namespace of this process from here on. Gives the ids of its files.
/// @errors errc::refused
result<id_range> begin_alone(const container& c);
status begin_alone();
status pack_image(const box::publish& request, layout how);
status pack_backup(const box::backup& request, layout how);

/// Adds directories, or the disks of block volumes, to an archive. `all` has the path of each, and
/// its name in the archive.
status add_directories(storage::image_writer& out, const box::name_pairs& all);

}  // namespace muster::instances
