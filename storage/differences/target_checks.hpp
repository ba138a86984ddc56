#pragma once
#include "schemas/basic/result.hpp"
#include "storage/differences/frames.hpp"

namespace muster::storage {

/// Checks that the file system of `directory` can store all changes in the stream without using the
/// disk space that is kept in reserve. A replay that stops halfway would leave neither the old nor
/// the new files.
/// @errors errc::unavailable, errc::refused, errc::corrupt
status check_target_capacity(frame_reader& steps, const std::string& directory);

}  // namespace muster::storage
