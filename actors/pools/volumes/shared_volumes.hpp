#pragma once
#include "actors/pools/volumes/volume_files.hpp"
#include "schemas/state_view.hpp"
#include "storage/driver_volumes/shared_disks.hpp"
#include "storage/threads/resource_lock.hpp"

/// Attaches and detaches the custom volumes of shared pools. All functions block.
namespace muster::volumes {

/// @param name identifies the disk within the pool
/// @param counter rises whenever the disk changes its owner
storage::disk_claim claim_for(const state_view& s, object_id pool, const std::string& name,
                              std::uint64_t counter);

/// Attaches a volume that this member may use according to `s`. Does nothing in other pools.
status attach_shared(const state_view& s, const std::string& data_dir, const volume& v,
                     bool with_snapshots);
/// Enters new volumes in the catalog, which must precede their records. Does nothing in other
/// pools.
status attach_new(const state_view& s, const places& all);
/// Detaches a volume with its snapshots. They cannot be attached while the returned lock is held.
result<storage::resource_lock> detach_shared(const state_view& s, const std::string& data_dir,
                                             const volume& v);
/// Lets go of the pool's volumes that other members have taken over.
status cede_shared(const state_view& s, const std::string& data_dir, const storage_pool& pool,
                   member_id self);

/// In a pool with concurrent volumes, unmounts those that another member manages.
/// @param kept has the paths that stay as its keys
status unmount_foreign(const std::string& data_dir, const std::string& pool,
                       const string_map& kept);

}  // namespace muster::volumes
