#pragma once
#include "schemas/box/requests.hpp"
#include "storage/instances/container_files.hpp"
#include "tools/box/files/mounts.hpp"

#include <functional>

/// Files of containers on their way to another member, for helper processes: folders of a
/// container's directory in a tarball that keeps what a root file system can hold, with owners as
/// the container sees them. Of an overlay only the upper layers travel; the image is there.
namespace muster::instances {

status send_parcel(const box::send_trees& request, layout how);
/// From descriptor 0, into `arrived`.
status take_parcel(const container& c, layout how);
/// The same for a folder whose owners are the same everywhere: an unpacked image.
status send_folder(const std::string& from);
/// @param how what else tar is told
status take_folder(const std::string& to, const std::vector<std::string>& how = {});
/// Waits for a child that reads much in `from`. @param child negative: there is none
status follow_reader(pid_t child, const std::string& from);
/// Several that lie below `above`, as 0, 1, …
status send_folders(const std::string& above, const std::vector<std::string>& names);
status take_folders(const std::string& to, const std::vector<std::string>& names);
status pack_folders(const box::pack_directories& request);
/// What lies `below` a folder of such a file becomes `to`/rootfs.
status unpack_folder(const std::string& file, const std::string& below, const std::string& to,
                     const std::function<void()>& tell);
/// @param tell is called while it gets on
status take_backup(const box::unpack_backup& request, layout how,
                   const std::function<void()>& tell);

}  // namespace muster::instances
