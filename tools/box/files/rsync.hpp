#pragma once
#include "schemas/box/requests.hpp"
#include "storage/instances/container_files.hpp"

/// Files of containers on their way from or to other servers, which speak rsync, for helper
/// processes: what Incus has in the folder of an instance, `rootfs` and texts beside it. Neither
/// the files nor what the other side says is trusted: rsync sees nothing of this server but the
/// programs in /usr and these files, and has no rights but those over files.
namespace muster::instances {

status seed_rsync(const box::rsync_seed& request, layout how, const std::function<void()>& tell);
status give_rsync(const box::rsync_send& request, layout how);
status take_rsync(const box::rsync_receive& request, layout how);
status keep_rsynced(const box::rsync_keep& request,
                    const std::function<status(const std::string& root)>& sanitize,
                    const std::function<void()>& tell);
status give_folder(const box::rsync_send_directory& request);
status take_into_folder(const box::rsync_receive_directory& request);

}  // namespace muster::instances
