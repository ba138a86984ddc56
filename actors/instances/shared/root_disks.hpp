#pragma once
#include "actors/instances/drivers/instance_store.hpp"
#include "schemas/state_view.hpp"

/// Attaches and detaches the root disk and the snapshots of an instance in a shared pool. For other
/// instances, these functions do nothing. According to `s`, the caller must own the instance.
namespace muster::instances {

/// Returns whether `attach_shared_disks` has something to do. Does not access the storage.
bool has_detached_disks(const state_view& s, const std::string& data_dir, const instance& row);
/// @errors errc::not_found: a disk is missing, but all other disks were attached
status attach_shared_disks(instance_store& store, const state_view& s, const std::string& data_dir,
                           const instance& row, bool with_snapshots);
/// Attaches one tree. A new tree must be attached before a record refers to it, or the next owner
/// could not find it.
status attach_shared_tree(const state_view& s, const std::string& data_dir, const instance& row,
                          const std::string& tree);
/// Like `attach_shared_tree`, for the trees in `directory` that the instance gets as `next`.
status attach_new_trees(const state_view& s, const container& next, const std::string& directory,
                        const std::vector<std::string>& trees);
status detach_shared_disks(const state_view& s, const std::string& data_dir, const instance& row);

/// Prepares the directory of an instance that this member has got without its files, and attaches
/// its root disk.
status take_over_shared_disks(instance_store& store, const state_view& s, const container& c,
                              const instance& row);

}  // namespace muster::instances
