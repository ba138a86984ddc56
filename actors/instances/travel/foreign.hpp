#pragma once
#include "actors/instances/container_files.hpp"

/// Files of containers on their way from or to other servers, which speak rsync, for helper
/// processes: what Incus has in the folder of an instance, `rootfs` and texts beside it. Neither
/// the files nor what the other side says is trusted: rsync sees nothing of this server but the
/// programs in /usr and these files, and has no rights but those over files.
namespace muster::instances {

/// What comes next is compared with a copy of the tree `like`, an option; without it with nothing.
status seed_rsync(const helper_wish& w, layout how, const std::function<void()>& tell);
/// Descriptors 0 and 1 are those of the other side's rsync. The folder `tree` goes there.
status give_rsync(const helper_wish& w, layout how);
/// What is there comes to a folder that is kept until the last time, without its devices.
status take_rsync(const helper_wish& w, layout how);
/// The root that has come so far becomes the folder `to`; the last time, the rest goes.
status keep_rsynced(const helper_wish& w, const std::function<void()>& tell);
/// The same for a folder that is no container's, the only word of the command: it goes as it is.
status give_folder(const helper_wish& w);
status take_into_folder(const helper_wish& w);

}  // namespace muster::instances
