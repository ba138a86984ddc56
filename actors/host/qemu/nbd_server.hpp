#pragma once
#include "actors/host/qemu/nbd_disks.hpp"

#include <future>
#include <memory>

/// Serves disks over NBD from a QEMU process that has no guest, no privileges and no network.
namespace muster::instances::vms {

/// The process ends with this object, with musterd, and when a disk's file is deleted or replaced.
class nbd_server {
public:
  /// @param disks opened by `open_idle_disk` or `copy_for_export`
  /// @param user the user id of the process
  status start(const std::shared_ptr<const nbd_disks>& disks, bool is_writable, unsigned user);
  /// Returns a socket on which the NBD handshake begins.
  [[nodiscard]] result<int> connect() const;

private:
  status start_in(const std::string& directory, const std::shared_ptr<const nbd_disks>& disks,
                  unsigned user);

  std::promise<void> lifetime_;  ///< its destruction wakes the thread that supervises the process
  storage::descriptor socket_file_{-1};
  std::atomic<bool> has_started_ = false;
};

}  // namespace muster::instances::vms
