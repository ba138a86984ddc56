#pragma once
#include "schemas/basic/streams.hpp"
#include "schemas/box/requests.hpp"
#include "storage/images/image_writer.hpp"

#include <memory>

namespace muster::instances {

/// A request to create an image from an instance.
struct publish_request {
  storage::metadata_changes metadata;
  std::string compression;
  /// Receives the image file in chunks. A failure aborts the operation.
  std::function<status(std::string_view)> take;
  /// The directory of the snapshot to publish. If empty, the instance itself is published and must
  /// be stopped.
  std::string snapshot{};
  /// If set, the image is split, and this function is called between its two files.
  std::function<status()> begin_root{};
};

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

/// Stores, copies and transfers the root disks of this member's instances. A runtime does not know
/// how a disk is stored: it calls `activate_root` before it uses the disk. Calls block; only one
/// may run at a time for each instance. Thread-safe.
class instance_store {
public:
  instance_store() = default;
  instance_store(const instance_store&) = delete;
  instance_store& operator=(const instance_store&) = delete;
  virtual ~instance_store() = default;

  /// Makes the instance's root disk usable on this member.
  /// @errors errc::unavailable: the pool is unavailable; errc::not_found: the disk is not on this
  /// member; errc::refused: the disk belongs to another instance
  virtual status activate_root(const container& c) = 0;
  /// Recreates the symbolic link to the instance's pool, which a power failure may have removed.
  virtual void restore_pool_link(const container& c) const = 0;
  /// Creates the files of a new container, and unpacks the image if necessary. Idempotent.
  /// @errors errc::refused: the directory contains the files of another instance
  virtual status create(const container& c) = 0;
  /// Gives an instance in a shared pool a current directory, in place of any that this member has
  /// from an earlier time. The directory has no root disk yet.
  virtual status prepare_takeover(const container& c) = 0;
  /// Creates the directory `c.tree` with a fresh root file system. The volumes that the image of an
  /// application container declares are copied from `before`.
  virtual status create_fresh_root(const container& c, const container& before) = 0;
  /// Copies a root file system of the instance to the subdirectory `to` of the instance's
  /// directory. The source is the subdirectory `from`, or the current files if `from` is empty. A
  /// running instance is frozen during the copy, unless the file system needs to copy no data: see
  /// `try_clone`.
  /// @errors errc::unavailable: not enough free space
  /// @param into if not empty, `to` is created in this directory instead
  virtual status copy_files(const container& c, const std::string& to, const std::string& from = {},
                            const std::string& into = {}) = 0;
  /// Copies the current files to the subdirectory `tree` like `copy_files`, calls `read`, and
  /// removes the copy.
  virtual status with_temporary_copy(const container& c, const std::string& tree,
                                     const std::function<status()>& read) {
    auto done = copy_files(c, tree);
    if (done) done = read();
    (void)drop(c, {tree}).ok();  // the instance's upkeep removes a tree that has no record
    return done;
  }
  /// Moves subdirectories of the instance's directory to the trash.
  virtual status drop(const container& c, const std::vector<std::string>& trees) = 0;
  /// Moves an instance's outdated files to the trash, after another member has taken the instance
  /// over.
  virtual status discard_outdated_files(const container& c) = 0;
  /// Moves the files of a stopped instance to the trash.
  virtual status remove(const container& c) = 0;
  virtual void sweep_trash() = 0;

  /// Creates an image from the instance.
  /// @errors errc::refused: the instance is running
  virtual status publish(const container& c, const publish_request& what) = 0;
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

  /// Makes the unpacked image that the local instance `from` uses available to the instance `c`
  /// too.
  virtual status provide_unpacked_image(const container& c, object_id from) = 0;
  /// Sends an unpacked image to a member that can no longer get the image file.
  virtual status send_image(const container& c,
                            const std::function<status(std::string_view)>& take) = 0;
  virtual status receive_image(const container& c, const part_source& give) = 0;
  /// Returns the fingerprints of the images that are unpacked on this member.
  [[nodiscard]] virtual std::vector<std::string> unpacked() const = 0;
  /// Removes an unpacked image, unless it is being unpacked.
  /// @param for_good true deletes the image; false moves it to the trash
  /// @param is_free tells whether the image is unused; called while unpacking of the image is
  /// blocked
  virtual void remove_unpacked(const std::string& image, bool for_good,
                               const std::function<bool()>& is_free) = 0;
  /// A callback that replaces this member's damaged or missing image file with another member's
  /// copy. It blocks the calling thread, and is set before the store is used.
  std::function<status(const std::string& image)> replace_damaged_image;

  /// Opens an SFTP connection to a container's root file system: see `instance_runtime::files`.
  virtual result<int> serve_files(const container& c) = 0;
  /// Opens an SFTP connection whose root is a host directory. Symbolic links cannot leave it.
  virtual result<int> files_below(const std::string& directory) = 0;
  /// Blocks new changes to the container's files while the returned object exists.
  virtual std::shared_ptr<void> block_file_access(object_id id) = 0;

  /// Records whether a pool is usable, as reported by the code that sets up pools. Nothing is
  /// created in an unavailable pool, because the files would land in the directory beneath the
  /// pool's mount point.
  virtual void set_pool_status(const std::string& pool, const status& in_place,
                               bool is_mounted) = 0;
  /// Checks that the pool is available.
  /// @errors errc::unavailable
  virtual status check_pool(const std::string& pool) = 0;
};

/// Returns the error for a copy between two pools of which only one supports overlays.
inline failure different_layouts() {
  return fail(errc::refused,
              "cannot move the container between these storage pools, because only one of them "
              "supports overlayfs");
}

}  // namespace muster::instances
