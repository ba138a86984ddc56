#pragma once
#include "schemas/basic/streams.hpp"
#include "schemas/box/requests.hpp"

#include <functional>

namespace muster::instances {

/// The contents of a backup, and its source or destination.
struct backup_request {
  std::string tree;   ///< directory with the instance's files
  std::string index;  ///< the content of backup/index.yaml
  std::string config;
  std::string compression;
  /// The name and the directory of each snapshot.
  std::vector<std::pair<std::string, std::string>> snapshots;
  std::function<status(std::string_view)> take;  ///< receives the backup in chunks
  /// The backup file to unpack. If it is set, `snapshots` maps directories within the backup to
  /// their destination directories.
  std::string file{};
  /// Used instead of `file` if the files come from another server: connects to that server's rsync,
  /// once for each directory.
  talker talk{};
  box::rsync_options rsync{};  ///< options that the two servers negotiated
  /// Used instead of `file` and `talk` if the root file system is already complete: its directory,
  /// on the pool's disk.
  std::string ready{};
  /// The directories of dependent volumes, each with its name in the backup.
  std::vector<std::pair<std::string, std::string>> volumes{};
};

/// Transfers root disks to and from backups, other pools, other members and other servers. See
/// `instance_store` for the rules on threads.
class root_disk_transfer {
public:
  root_disk_transfer() = default;
  root_disk_transfer(const root_disk_transfer&) = delete;
  root_disk_transfer& operator=(const root_disk_transfer&) = delete;
  virtual ~root_disk_transfer() = default;

  /// Writes a tarball of the instance and its snapshots. The instance may be running.
  virtual status back_up(const container& c, const backup_request& what) = 0;
  /// Unpacks the root file systems of the instance and its snapshots from a backup file into the
  /// instance's directory.
  virtual status unpack_backup(const container& c, const backup_request& what) = 0;

  /// Copies a stopped container and its snapshots to another pool. `next` describes the same
  /// container in that pool. A later call of `create` puts the copies into use, once the cluster
  /// state says that the instance is in the new pool.
  virtual status copy_to_pool(const container& now, const container& next,
                              const std::vector<std::string>& snapshots) = 0;
  /// Returns how the root file system of a container from another member would be stored in its
  /// pool here: as an overlay on the image, or as a full copy.
  virtual result<layout> layout_for(const container& c) = 0;
  /// Sends directories of a stopped instance to another member.
  /// @param trees pairs of a local directory and the name that it gets on the receiver
  /// @param take called with each chunk of the stream
  virtual status send(const container& c,
                      const std::vector<std::pair<std::string, std::string>>& trees,
                      const std::function<status(std::string_view)>& take) = 0;
  /// Receives the stream of `send` for a container that is moving to this member and is not owned
  /// by it yet. A later call of `create` puts the files into use.
  /// @param carried the value of `instance::carried` in the container's record
  virtual status receive_transfer(const container& c, layout how, std::uint64_t carried,
                                  const part_source& give) = 0;
  /// Receives the stream of `send` and stores it next to the files of a local container. A later
  /// `orders::remake` operation replaces the container's files with the received files.
  /// @param own_tree name of the first directory in the stream
  virtual status receive_replacement(const container& c, layout how, const std::string& own_tree,
                                     const part_source& give) = 0;
  /// `send_to_server` sends directories of the instance to another server. `receive` receives such
  /// directories from another server.
  virtual status send_to_server(const container& c, const backup_request& what) = 0;
  virtual status receive(const container& c, const backup_request& what) = 0;
};

/// Returns the error for a copy between two pools of which only one supports overlays.
inline failure different_layouts() {
  return fail(errc::refused,
              "cannot move the container between these storage pools, because only one of them "
              "supports overlayfs");
}

}  // namespace muster::instances
