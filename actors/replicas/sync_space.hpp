#pragma once
#include "actors/replicas/cleaner_schedule.hpp"
#include "schemas/basic/result.hpp"
#include "storage/threads/shared_map.hpp"

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <vector>

/// Reserves disk space for the syncs that this member receives.
namespace muster::replicas {

/// Returns the bytes that each directory occupies; 0 for one that does not exist. Blocks the
/// calling thread.
result<std::vector<std::uint64_t>> measure_directories(const std::vector<std::string>& paths);

/// Disk space that is reserved for one incoming sync, for as long as this object lives.
class space_reservation {
public:
  /// Counts received bytes against the reservation.
  /// @errors errc::unavailable: the disk is full
  status consume(std::size_t bytes);

private:
  friend class sync_space;

  std::string store_;
  std::shared_ptr<std::atomic<std::uint64_t>> remaining_;
  std::uint64_t unchecked_ = 0;  ///< bytes received since the free space was last checked
  std::uint64_t unflushed_ = 0;  ///< bytes received since the disk was last flushed
};

/// The disk space that this member's syncs reserve and free. Thread-safe.
class sync_space {
public:
  /// Reserves `bytes` on the disk of the replica directory `store`, in addition to other
  /// reservations and the space that muster always keeps free. If that frees enough space, empties
  /// the trash early, except for files kept after a failover. Blocks the calling thread.
  /// @errors errc::unavailable: there is not enough space
  result<space_reservation> reserve(const std::string& data_dir, const std::string& store,
                                    std::uint64_t bytes);
  /// Returns whether the last sync of a replica in the past ten minutes was refused for lack of
  /// space.
  /// @param store_name the name of the replica's directory, without its parent path
  bool has_refused(const std::string& store_name) { return is_refused_.get(store_name); }
  /// Counts a sync that has deleted a snapshot in the directory `store`. Makes btrfs free the
  /// deleted snapshots when `cleaner_schedule` says so.
  void count_deleted_snapshot(const std::string& store);

private:
  /// Registers the reservation if it fits, and returns 0. Otherwise returns how many bytes must be
  /// free for this reservation and the others on the same disk.
  result<std::uint64_t> try_to_register(const space_reservation& wanted);

  /// The directory and the remaining bytes of each reservation. Guarded by the lock
  /// `space_reservation`, because checking the free space may wait for a disk.
  std::list<std::pair<std::string, std::weak_ptr<std::atomic<std::uint64_t>>>> reservations_;
  storage::shared_map<std::string, bool> is_refused_{std::chrono::minutes(10)};
  storage::shared_map<std::string, cleaner_schedule> cleaners_by_pool_;
};

}  // namespace muster::replicas
