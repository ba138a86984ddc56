#pragma once
#include "actors/instances/recovery/lost.hpp"

/// Names the files of an instance or volume that has continued from other files, so that they can
/// be recovered beside it as a copy.
namespace muster::instances {

inline constexpr const char* failover_suffix = "-before-failover";

/// Appends `suffix`. A name that must be shortened for it gets a digest, so that it stays distinct.
std::string name_apart(const std::string& name, const std::string& suffix);
/// Renames the volume, and removes the id, which belongs to the volume that has continued.
void set_apart(volume& v, const std::string& suffix);
/// Renames the instance, and gives up the UUID and the addresses of the instance that has
/// continued.
void set_apart(instance& i, const std::string& suffix);
/// Makes the disks of an instance and of its snapshots name their volumes with `suffix`.
std::vector<volume_key> redirect_volumes(const state_view& s, last_record& of,
                                         const std::string& suffix);

/// Gives free names to those of `found` that have continued from other files.
std::vector<lost_one> with_copies_apart(const state_view& s, const std::vector<lost_one>& found);
/// Returns whether `with_copies_apart` has renamed this instance.
bool is_instance_copy(const lost_one& one);
/// Returns whether a disk of the instance names the volume.
bool names_volume(const state_view& s, const lost_one& found_instance,
                  const lost_one& found_volume);
/// Stores the suffix of a copy before its volumes are recovered, so that the copy still names these
/// volumes if its own recovery has to be repeated.
status store_copy_suffix(const lost_one& copy);
/// Deletes the stored suffix from the directory of a recovered instance.
void forget_copy_suffix(const std::string& directory);

}  // namespace muster::instances
