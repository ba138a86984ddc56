#pragma once
#include "schemas/basic/result.hpp"
#include "storage/differences/frames.hpp"

namespace muster::storage {

/// Whether the file system of `folder` can take all that the steps say, beside its reserve: a
/// replay that stops in the middle leaves neither the old files nor the new ones.
/// @errors errc::unavailable, errc::refused, errc::corrupt
status check_demands(frame_reader& steps, const std::string& folder);

}  // namespace muster::storage
