#pragma once
#include "storage/instances/sync_history.hpp"

#include <functional>

/// Stores the `sync_history` of an instance in the instance's directory: the ranges in the file
/// `syncs`, and the end of the last range in the link `last-sync`.
namespace muster::instances {

/// Returns an empty history that begins with `generation` if the directory has none for `of`.
result<sync_history> load_sync_history(const std::string& directory, object_id of,
                                       std::uint64_t generation);
/// Changes the history, and stores the change durably.
result<sync_history> change_sync_history(const std::string& directory, object_id of,
                                         std::uint64_t generation,
                                         const std::function<void(sync_history&)>& change);
/// Stores even an empty history, before the files get a later generation than `generation`.
status keep_sync_history(const std::string& directory, object_id of, std::uint64_t generation,
                         const std::string& tree);
/// Makes the files outrank the replicas of all earlier generations.
status forget_sync_history(const std::string& directory);
/// Returns the number for the next sync, which exceeds `above`.
result<std::uint64_t> next_sync_number(const std::string& directory, object_id of,
                                       const file_lineage& files, std::uint64_t above);

enum class sync_durability : std::uint8_t {
  now,
  with_snapshot,  ///< the btrfs snapshot that follows commits the change
};
/// Records that the files contain the sync `number`. Must precede the end of that sync, so that no
/// crash leaves a replica ahead of the history. Does nothing for a number below level 12.
/// @param store the instance's replica store, whose lock excludes other processes
status record_sync_number(const std::string& directory, const std::string& store,
                          std::uint64_t number, sync_durability when);

}  // namespace muster::instances
