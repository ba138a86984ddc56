#pragma once
#include "tools/adopt/disks.hpp"

/// Detects damaged input files. These checks are needed because qemu-img reads zeros beyond the end
/// of a truncated file, and libarchive ignores the checksum of gzip.
namespace muster::adopt {

/// Reads a gzip file to its end, and verifies its checksum. Succeeds for files that are not gzip.
status check_gzip_checksum(const std::string& file);
/// Checks that the files of a disk image contain all data that the image's tables refer to.
/// @param name the disk's name in error messages
/// @param about the output of `qemu-img info`
/// @param head the first sectors of the disk
status check_not_truncated(const std::string& name, const disk_file& disk, const json_object& about,
                           std::string_view head);

}  // namespace muster::adopt
