#pragma once
#include "actors/host/limits/lxc_lines.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

#include <filesystem>
#include <optional>
#include <string>
#include <sys/types.h>

/// lxcfs, a daemon of the server, shows each container its own limits and times in files of /proc
/// and /sys: `free`, `uptime`, `nproc`. When it has ended, opening them fails.
namespace muster::instances {

/// Tells its runs apart; empty: it does not serve. Asks it nothing: it may hang.
std::string lxcfs_run();
/// Returns the mount point for `instances.lxcfs.per_instance`, which is unmounted together with the
/// container's disks.
std::filesystem::path own_lxcfs_directory(const container& c);
/// Whether the container has the files of the run that serves now, and no others.
bool has_lxcfs(const container& c, pid_t init);

inline const std::filesystem::path lxcfs_directory = "/var/lib/lxcfs";
/// Returns the paths that lxcfs serves, relative to a container's root.
std::vector<std::string> lxcfs_files(const std::filesystem::path& served = lxcfs_directory);
struct lxcfs_mount {
  std::string device;
  std::string at;
};
/// Returns the container's mounts of the host's lxcfs. Returns nothing if its mount table is too
/// large.
std::optional<std::vector<lxcfs_mount>> lxcfs_mounts_in(pid_t init);

}  // namespace muster::instances
