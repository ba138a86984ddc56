#pragma once
#include "actors/pools/volumes/volume_files.hpp"

/// Block and ISO volumes, each of which consists of exactly one regular file. In a backup, the
/// volume or snapshot NAME is the file NAME.img, as in Incus. Earlier releases wrote NAME/disk.
namespace muster::volumes {

/// Returns the size of the disk.
/// @errors errc::bad_request: the directory holds anything but the regular file of the disk
result<std::uint64_t> inspect_disk(const place& where);

/// Returns whether a backup stores the volume as NAME.img. That waits for the level `seventh`,
/// because a member of an earlier release would import such a backup as an empty disk.
bool is_packed_as_disk(const state_view& s, const volume& v);
/// Returns the path of each disk, with its name in a backup.
box::name_pairs disk_entries(const places& from, const std::vector<std::string>& names);
/// Passes a backup with the disks and the index to `take`.
status pack_disks(const places& from, const std::vector<std::string>& names,
                  const std::string& index, const std::string& compression, const part_sink& take);
/// Creates a volume and its snapshots from the disks in a backup of either layout.
/// @errors errc::bad_request: a disk is missing, or is not a regular file
status unpack_disks(const std::string& file, const std::vector<std::string>& names,
                    const places& to, const std::string& cluster);

}  // namespace muster::volumes
