#pragma once
#include "schemas/basic/result.hpp"

/// A sandbox for programs that read untrusted input. Its root contains only the host's programs and
/// selected files. These functions must be called from a helper process that has its own mount
/// namespace.
namespace muster::instances {

/// Mounts an empty tmpfs on `stage`.
status mount_sandbox_root(const std::string& stage);
/// Makes the directory `stage` the root of this process, and removes its network access.
/// @param files a detached mount, which appears at the path `place` in the sandbox
status enter_sandbox(const std::string& stage, int files, const std::string& place);
/// Forbids executables and device nodes on the mount at `place`.
status remount_noexec_nodev(const char* place, bool is_read_only);

}  // namespace muster::instances
