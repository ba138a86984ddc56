#pragma once

namespace muster {

/// The version of this build. It increases with each release.
extern const char* const build_version;

}  // namespace muster
