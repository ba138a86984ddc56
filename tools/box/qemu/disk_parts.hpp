#pragma once
#include "schemas/box/requests.hpp"

/// Disks in incremental backups. restic reads the whole of a changed file, so a disk is stored as
/// the directory DISK.parts, with a file NUMBER-DIGEST for each 4 MiB that are not all zeros, and
/// the files "size", "allocated" and "count". An unchanged part is staged as an empty placeholder
/// with the same name, size and time, for which restic takes the content from the previous backup.
namespace muster::instances::vms {

/// Stages the parts, and writes their list for the next backup: see `parts_list_of`.
status stage_disk_parts(const box::stage_disk_parts& request);
/// Replaces the restored parts of a disk by the disk. Does nothing if the backup has the disk as
/// one file.
/// @errors errc::corrupt: a part is missing or does not match its digest
status join_disk_parts(const std::string& disk);

}  // namespace muster::instances::vms
