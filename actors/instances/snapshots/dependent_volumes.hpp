#pragma once
#include "actors/instances/snapshots/keeping.hpp"
#include "actors/pools/volumes/volume_files.hpp"

namespace muster::instances {

/// Restores the dependent volumes of an instance in two steps. Files that get no record are removed
/// with other leftovers.
class dependent_restore {
public:
  explicit dependent_restore(const subject& of) : of_(of) {}

  /// Copies the volumes' snapshots. A volume that the restored configuration detaches keeps its
  /// files.
  status prepare(const state_view& s, const orders::restore& how);
  /// Switches the volumes to the copies. The instance must be stopped.
  status commit();
  /// Unlocks the volumes, so that the instance can start.
  void release() { locks_.clear(); }

private:
  struct replacement {
    volume row;
    volumes::place old_files;
    volumes::place new_files;
  };
  const subject& of_;
  std::vector<replacement> all_;
  std::vector<volumes::volume_lock> locks_;
};

}  // namespace muster::instances
