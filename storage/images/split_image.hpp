#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <string>

namespace muster::storage {

/// Checks that the first `root_at` bytes of a split image are exactly one complete archive. The
/// fingerprint does not cover the boundary between the two files, and all projects share an
/// unpacked image by its fingerprint, so the bytes themselves must determine that boundary.
/// @errors errc::bad_request
status check_image_boundary(const std::string& path, std::uint64_t root_at);
/// Checks that nothing follows the archive of a unified image. Otherwise the file could be the two
/// files of a split image, with the same fingerprint and other contents. Decompresses the file
/// twice.
/// @errors errc::bad_request
status check_single_archive(const std::string& path, std::uint64_t size_bytes);

}  // namespace muster::storage
