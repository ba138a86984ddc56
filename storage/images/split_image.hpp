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

}  // namespace muster::storage
