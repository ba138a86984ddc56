#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

#include <memory>
#include <mutex>

namespace muster::instances::vms {

/// Keeps writable NBD sessions and moves of the same disk apart, because a move would lose the
/// later writes. Thread-safe.
class nbd_writers {
public:
  /// Records a writer of the VM or volume for as long as `session` exists. @errors errc::busy
  status add(object_id disk, const std::shared_ptr<void>& session);
  /// Bars writers for as long as the returned token exists. @errors errc::busy
  result<std::shared_ptr<void>> exclude(const std::vector<object_id>& disks);

private:
  struct disk_users {
    std::weak_ptr<void> writer;
    std::weak_ptr<void> mover;
  };

  /// The caller holds the mutex.
  void forget_unused_disks();

  std::mutex mutex_;
  std::map<object_id, disk_users> by_disk_;
};

}  // namespace muster::instances::vms
