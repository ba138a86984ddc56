#pragma once
#include "actors/host/limits/lxc_lines.hpp"
#include "schemas/box/container.hpp"
#include "tools/box/files/mounts.hpp"

/// Disks of containers, other than the root, and devices of the server in them. For the helper
/// process.
namespace muster::instances {

/// Lines by which liblxc mounts them at the start, and again when the container restarts itself.
/// What they name in the container's folder stays until `let_go`. @errors errc::refused
result<lxc_lines> disk_lines(const container& c, const id_range& ids);
/// Devices, and file systems that were mounted on the way into a container which has ended.
void let_go(const container& c);
/// Nobody finds the file of a device that has gone from it.
void hide_node(const container& c, const disk& d);
/// What was made for one disk of a container that runs. @param began_with_it an empty place stays,
/// as the container does not restart itself without
void let_go(const container& c, const disk& d, bool began_with_it);

/// Whether another device of the server is at its place inside: that one stays, this one is only
/// found on the server.
bool is_covered(const disk& d, const std::vector<disk>& others);
/// In a container that runs. @errors errc::refused
status plug(const container& c, const disk& d, pid_t init, const id_range& ids,
            bool covered = false);
status unplug(const disk& d, pid_t init, const id_range& ids);
/// A privileged container has lost `gone`: it keeps the right to devices that it still has, and to
/// those that all have.
void take_right(const container& c, const disk& gone);
/// Creates the missing directories of a source VOLUME/DIRECTORY. Does nothing for other disks.
status create_subpath(const disk& d);
/// Opens the directory of a custom volume that the disk shows, with O_PATH.
result<int> open_volume_directory(const disk& d);

/// Escapes a path for a line of liblxc's mount table.
std::string as_fstab_field(const std::string& path);

}  // namespace muster::instances
