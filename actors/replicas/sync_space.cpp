#include "actors/replicas/sync_space.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/replicas/stored_replicas.hpp"
#include "storage/disk/disk_job.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/driver_pools/volume_pools.hpp"
#include "storage/instances/trash.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/write_error_watch.hpp"

#include <algorithm>
#include <sstream>

namespace muster::replicas {

namespace {

failure first_sync_does_not_fit(const std::string& data_dir, const std::string& store,
                                std::uint64_t bytes, std::uint64_t with_others) {
  const auto mib = [](std::uint64_t n) { return std::to_string(n >> 20) + " MiB"; };
  const auto disk = storage::space_of(store).value_or(storage::disk_space{});
  auto text = "No space left for the replica in " + store + ": its first sync needs " + mib(bytes) +
              ", and the disk has " + mib(disk.free - std::min(disk.free, disk.reserve)) +
              " available";
  if (with_others > bytes)
    text += ", with " + mib(with_others - bytes) + " reserved for other syncs";
  text += ". Free some space there";
  for (const auto& kept : instances::kept_after_failover(data_dir))
    if (storage::is_same_disk(store, kept))
      return fail(errc::unavailable, text + ". The files kept after a failover in " + kept +
                                         " take some of it: restore them with `muster undelete`, "
                                         "and delete the instance if you do not need it");
  return fail(errc::unavailable, text);
}

}  // namespace

result<std::vector<std::uint64_t>> measure_directories(const std::vector<std::string>& paths) {
  const auto answer = list_by_helper(box::measure{paths});
  MUSTER_TRY(answer);
  std::istringstream numbers(*answer);
  std::vector<std::uint64_t> sizes(paths.size());
  for (auto& size : sizes)
    if (!(numbers >> size))
      return fail(errc::corrupt, "Failed to measure " + paths.front() + ": incomplete output");
  return sizes;
}

void sync_space::count_deleted_snapshot(const std::string& store) {
  const auto above = store.substr(0, store.rfind('/'));
  const bool is_due = cleaners_by_pool_.update(above, [](cleaner_schedule& cleaner) {
    return cleaner.count_deletion(std::chrono::steady_clock::now());
  });
  if (!is_due || storage::volume_pool_at(store)) return;
  const storage::disk_job in_background("freeing the snapshots of " + above, [above] {
    storage::start_btrfs_cleaner(above);
    return ok();
  });
}

result<std::uint64_t> sync_space::try_to_register(const space_reservation& wanted) {
  const storage::resource_lock one_at_a_time(storage::lock_kind::space_reservation, {},
                                             storage::brief_lock_timeout);
  MUSTER_TRY(one_at_a_time);
  reservations_.remove_if([](const auto& one) { return one.second.expired(); });
  std::uint64_t total = *wanted.remaining_;
  for (const auto& [store, remaining] : reservations_)
    if (const auto other = remaining.lock();
        other && store != wanted.store_ && storage::is_same_disk(wanted.store_, store))
      total += *other;
  if (!storage::check_room(wanted.store_, total)) return total;
  reservations_.emplace_back(wanted.store_, wanted.remaining_);
  return 0;
}

result<space_reservation> sync_space::reserve(const std::string& data_dir, const std::string& store,
                                              std::uint64_t bytes) {
  constexpr std::chrono::minutes reclaim_time_max{10};
  const auto name = store.substr(store.rfind('/') + 1);
  space_reservation made;
  made.store_ = store;
  made.remaining_ = std::make_shared<std::atomic<std::uint64_t>>(bytes);
  if (bytes == 0) return made;
  auto missing = try_to_register(made);
  MUSTER_TRY(missing);
  if (*missing == 0) is_refused_.put(name, false);
  if (*missing == 0) return made;
  MUSTER_TRY(box::run(box::reclaim_trash{data_dir, store, *missing}, reclaim_time_max));
  missing = try_to_register(made);
  MUSTER_TRY(missing);
  is_refused_.put(name, *missing != 0);
  if (*missing == 0) return made;
  return first_sync_does_not_fit(data_dir, store, bytes, *missing);
}

status space_reservation::consume(std::size_t bytes) {
  constexpr std::uint64_t check_each_bytes = 4U << 20;
  *remaining_ -= std::min<std::uint64_t>(*remaining_, bytes);
  unchecked_ += bytes;
  if (unchecked_ < check_each_bytes) return ok();
  unflushed_ += std::exchange(unchecked_, 0);
  // btrfs counts written data only once that data is flushed. Other syncs may be writing too.
  constexpr std::uint64_t concurrent_syncs = 4;
  if (storage::check_room(store_, concurrent_syncs * unflushed_)) return ok();
  unflushed_ = 0;
  const auto flush = [store = store_] { return storage::write_error_watch(store).sync(); };
  MUSTER_TRY(storage::disk_job("flushing " + store_, flush).wait(std::chrono::minutes(2)));
  return storage::check_room(store_, 0);
}

}  // namespace muster::replicas
