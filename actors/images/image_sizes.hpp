#pragma once
#include "actors/node/local_member.hpp"

namespace muster::images {

/// Records the unpacked size of this member's images that count towards a project's limit, and were
/// added below format level 12. Reads each such image to its end. Also measures the unpacked
/// images below its instances whose records were deleted before they counted.
void measure_images(node::local_member& server, const std::string& data_dir);

}  // namespace muster::images
