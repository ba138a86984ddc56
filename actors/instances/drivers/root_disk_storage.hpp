#pragma once
#include "schemas/box/requests.hpp"

#include <functional>

namespace muster::instances {

/// Creates, copies and removes the root disks of this member's instances, and tracks which pools
/// are usable. A runtime does not know how a disk is stored: it calls `activate_root` before it
/// uses the disk. See `instance_store` for the rules on threads.
class root_disk_storage {
public:
  root_disk_storage() = default;
  root_disk_storage(const root_disk_storage&) = delete;
  root_disk_storage& operator=(const root_disk_storage&) = delete;
  virtual ~root_disk_storage() = default;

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
    ignore_error(drop(c, {tree}), "the instance's upkeep removes a tree that has no record");
    return done;
  }
  /// Moves subdirectories of the instance's directory to the trash.
  virtual status drop(const container& c, const std::vector<std::string>& trees) = 0;
  /// Moves an instance's outdated files to the trash, after another member has taken the instance
  /// over.
  virtual status discard_outdated_files(const container& c) = 0;
  /// Moves the files of a stopped instance to the trash.
  virtual status remove(const container& c) = 0;
  /// @param pool empty for the trash of the data directory and of the backups
  virtual void sweep_trash(const std::string& pool) = 0;

  /// Records whether a pool is usable, as reported by the code that sets up pools. Nothing is
  /// created in an unavailable pool, because the files would land in the directory beneath the
  /// pool's mount point.
  virtual void set_pool_status(const std::string& pool, const status& in_place,
                               bool is_mounted) = 0;
  /// Checks that the pool is available.
  /// @errors errc::unavailable
  virtual status check_pool(const std::string& pool) = 0;
};

}  // namespace muster::instances
