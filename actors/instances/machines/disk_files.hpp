#pragma once
#include "actors/instances/container_files.hpp"

#include <functional>

/// Trees of machines from and to images and backups, which have the form that Incus gives them. For
/// the helper.
namespace muster::instances::machines {

/// Called while work gets on.
using teller = std::function<void()>;

/// Where the files of its tree lie. @param tree empty: its own
std::string files_of(const container& c, const std::string& tree = {});
/// An image that lies unpacked in the current folder and has a disk gets `rootfs`: a tree.
status settle_image();
/// The root disk is there, and has at least that many bytes. @errors errc::refused
status grow_root(const std::string& tree, std::uint64_t bytes);
/// All of a tree but its disk, into a folder that is there.
status copy_beside_disk(const std::string& from, const std::string& to);

/// To descriptor 1, with options and command as for containers.
status pack_machine_image(const helper_wish& w);
status pack_machine_backup(const helper_wish& w);
status take_machine_backup(const helper_wish& w, const teller& tell);

}  // namespace muster::instances::machines
