#pragma once
#include "schemas/records.hpp"

/// Checks the `requirements.*` properties of an image, which its instances inherit as
/// `image.requirements.*`. Does no I/O.
namespace muster::images {

/// Checks the image's requirements before an instance starts.
/// @param own the instance's own configuration
/// @param all the configuration expanded with its profiles
/// @errors errc::bad_request says what to set
status check_requirements(const string_map& own, const string_map& all, bool has_cgroup_v1);

}  // namespace muster::images
