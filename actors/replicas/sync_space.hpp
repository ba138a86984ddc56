#pragma once
#include "schemas/basic/result.hpp"

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

/// Reserves disk space for the syncs that this member receives.
namespace muster::replicas {

/// Returns the bytes that each directory occupies; 0 for one that does not exist. Blocks the
/// calling thread.
result<std::vector<std::uint64_t>> measure_directories(const std::vector<std::string>& paths);

/// Returns whether this member has refused a sync of the instance for lack of space in the last ten
/// minutes.
/// @param store_name the name of the replica's directory, without its parent path
bool lacked_space_for(const std::string& store_name);

/// Counts a sync that has deleted a snapshot in the directory `store`. Makes btrfs free the deleted
/// snapshots when `cleaner_schedule` says so.
void count_deleted_snapshot(const std::string& store);

/// Disk space that is reserved for one incoming sync, for as long as this object lives.
class space_reservation {
public:
  /// Reserves `bytes` on the disk of the replica directory `store`, in addition to other
  /// reservations and the space that muster always keeps free. If that frees enough space, empties
  /// the trash early, except for files kept after a failover. Blocks the calling thread.
  /// @errors errc::unavailable: there is not enough space
  static result<space_reservation> reserve(const std::string& data_dir, const std::string& store,
                                           std::uint64_t bytes);
  /// Counts received bytes against the reservation.
  /// @errors errc::unavailable: the disk is full
  status consume(std::size_t bytes);

private:
  std::string store_;
  std::shared_ptr<std::atomic<std::uint64_t>> remaining_;
  std::uint64_t unchecked_ = 0;  ///< bytes received since the free space was last checked
};

}  // namespace muster::replicas
