#pragma once
#include "schemas/box/container.hpp"
#include "tools/box/files/mounts.hpp"

/// The disks with the source `tmpfs:` or `tmpfs-overlay:`. Their file systems stay mounted in the
/// container's directory while the container runs, so that a changed disk keeps its files.
namespace muster::instances {

/// Mounts the disk's file system, or applies the disk's size to the file system that is mounted
/// already. Returns the directory to show in the container.
result<std::string> provide_memory(const container& c, const disk& d, const id_range& ids);
/// Checks that a running container's disk `now` can become `next` without losing its files.
status check_memory_change(const container& c, const disk& now, const disk& next);
/// Unmounts the file system of a disk that is removed from a running container.
/// @param keeps_place leaves the directory, which the container needs to restart by itself
void release_memory(const container& c, const disk& d, bool keeps_place);
/// Unmounts the file systems of all the container's disks.
void release_memory(const container& c);

}  // namespace muster::instances
