#pragma once
#include "schemas/basic/result.hpp"

/// A root with nothing but the server's programs and some files, for programs that read what
/// strangers have made. For a helper process that has a mount namespace of its own.
namespace muster::instances {

/// An empty folder in memory covers `stage`.
status begin_stage(const std::string& stage);
/// This process sees nothing else from now on, and reaches nobody.
/// @param files a mount without a place, that comes to `place`
status hide_the_rest(const std::string& stage, int files, const std::string& place);
/// Whatever comes is data: no program, no device.
status be_only_data(const char* place, bool is_read_only);

}  // namespace muster::instances
