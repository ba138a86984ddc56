#pragma once
#include "tools/adopt/disks.hpp"

/// Detects damaged input. qemu-img reads zeros beyond the end of a truncated file, and libarchive
/// ignores the checksum of gzip.
namespace muster::adopt {

/// Reads a gzip file to its end, and verifies its checksum. Any other file passes.
status check_gzip_checksum(const std::string& file);
/// Checks that the files of a disk have all data that its tables refer to.
/// @param name for messages @param about from `qemu-img info` @param head the first sectors
status check_not_truncated(const std::string& name, const disk_file& disk, const json_object& about,
                           std::string_view head);

}  // namespace muster::adopt
