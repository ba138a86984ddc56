#pragma once
#include "actors/host/limits/id_ranges.hpp"
#include "storage/instances/container_files.hpp"

#include <functional>

/// A process that does with the files of a container what somebody asks for by SFTP, on descriptor
/// 0. It has the container's own root, user ids and mounts, and no rights but those over files: no
/// link leads out of there. It ends with its connection.
namespace muster::instances {

/// For the helper: such a process begins, and goes on behind it. Of a container that runs it sees
/// what the container sees.
/// @errors errc::refused: "its files are not on this member"
status serve_files(const container& c);
/// The same for what lies below a folder of the server. @errors errc::refused: it is not there
status serve_folder(const std::string& folder);
/// Does something in a process of its own, which is root of a container that does not run, with
/// rights over its files and nothing else. Its lock is held. @errors those of `work`
status work_inside(const container& c, layout how, const std::function<status()>& work);
/// The same in a root that is mounted for a start, without the wait for another mount to end.
/// Devices are not closed there: `work` makes and removes files, and opens none that it finds.
status add_inside(const std::string& root, const id_range& ids, const std::function<void()>& work);

/// Runs `work` in a child process, and returns its result.
status run_in_child(const std::function<status()>& work);

}  // namespace muster::instances
