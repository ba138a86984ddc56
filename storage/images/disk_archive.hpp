#pragma once
#include "storage/images/tarball.hpp"

#include <functional>

/// Reads the raw disks of VMs and block volumes from backup files.
namespace muster::storage {

/// Opens a backup without limits on its size and compression ratio, because disks are mostly zeros.
result<tarball> open_disk_archive(const std::string& file);

/// Writes the current entry of `from` to the sparse file `path`, and checks the free space
/// meanwhile.
/// @param report is called to report progress
status extract_disk(tarball& from, archive_entry* entry, const std::string& path,
                    const std::function<void()>& report);

}  // namespace muster::storage
