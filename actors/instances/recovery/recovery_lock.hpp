#pragma once
#include "schemas/basic/result.hpp"
#include "storage/threads/resource_lock.hpp"

namespace muster::instances {

/// A recovery holds this lock from before it commits the record of an instance until the files are
/// in place. The reconciler would otherwise create an empty directory for the record. The lock is
/// also held while a replica is opened, for the same reason.
/// @errors errc::busy
inline result<storage::resource_lock> lock_for_recovery(const std::string& uuid) {
  storage::resource_lock held(storage::lock_kind::instance_recovery, uuid, std::chrono::minutes(1));
  if (!held)
    return fail(errc::busy, "The files of the instance are being recovered: try again later");
  return held;
}

}  // namespace muster::instances
