#pragma once
#include "schemas/box/container.hpp"
#include "storage/sizes/counted_folder.hpp"

/// The size of a root disk: what its own files may take, beside its image and snapshots.
namespace muster::instances {

/// Returns the quota of a container's root disk. Returns 0 if it has none, and for a VM.
std::uint64_t root_quota_of(const container& c);
/// Running or not. @errors errc::refused: nothing on this member can hold it to its size
status hold_to_disk_size(const container& c);
/// Whether something here can hold it to its size. @errors errc::refused
status check_disk_size(const container& c);
/// Fails if the root disk holds more than its size, as it can after an import or a restore.
status check_root_fits_size(const container& c);
/// Until it is held to it again: a root disk that is full could not be mounted.
void lift_disk_size(const container& c);
/// Root disk and volumes, by the names of their devices; without those that nobody counts.
std::map<std::string, storage::counted_bytes> disk_uses(const container& c,
                                                        const device_map& devices);

}  // namespace muster::instances
