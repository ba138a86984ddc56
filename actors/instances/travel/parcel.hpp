#pragma once
#include "actors/instances/container_files.hpp"
#include "actors/instances/lxc/mounts.hpp"

#include <functional>

/// Files of containers on their way to another member, for helper processes: folders of a
/// container's directory in a tarball that keeps what a root file system can hold, with owners as
/// the container sees them. Of an overlay only the upper layers travel; the image is there.
namespace muster::instances {

/// To descriptor 1. The wish's command has names of folders, and behind each its name there.
status send_parcel(const helper_wish& w, layout how);
/// From descriptor 0, into `arrived`.
status take_parcel(const helper_wish& w, layout how);
/// The same for a folder whose owners are the same everywhere: an unpacked image.
status send_folder(const std::string& from);
/// @param how what else tar is told
status take_folder(const std::string& to, const std::vector<std::string>& how = {});
/// Waits for a child that reads much in `from`. @param child negative: there is none
status follow_reader(pid_t child, const std::string& from);
/// Several that lie below `above`, as 0, 1, …
status send_folders(const std::string& above, const std::vector<std::string>& names);
/// A backup of folders to descriptor 1: behind each its name in there. The message is its index.
status pack_folders(const std::string& compression, const std::vector<std::string>& names);
/// What lies `below` a folder of such a file becomes `to`/rootfs.
status unpack_folder(const std::string& file, const std::string& below, const std::string& to,
                     const std::function<void()>& tell);
/// A folder in which a root comes to lie as `rootfs`, for `settle_root`. One that is there stays.
status begin_gathering(const std::string& folder, const id_range& owners);
/// That root becomes the tree `to`; what else lies in the folder goes.
status settle_root(const std::string& folder, const std::string& to);
/// Root file systems of a backup, which is the wish's `file`: its command has folders in there, and
/// behind each the folder that it becomes. @param tell is called while it gets on
status take_backup(const helper_wish& w, layout how, const std::function<void()>& tell);
/// What has come becomes the container's own. Can be repeated; nothing has come: it is as it was.
status open_parcel(const container& c);

}  // namespace muster::instances
