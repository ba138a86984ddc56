#pragma once
#include "schemas/basic/result.hpp"

/// A sandbox for programs that read untrusted input. Its root contains only the host's programs and
/// selected files. For a helper process with its own mount namespace.
namespace muster::instances {

/// Mounts an empty tmpfs on `stage`.
status mount_sandbox_root(const std::string& stage);
/// Confines this process to the staged root and removes its network access.
/// @param files a detached mount, which is attached at `place`
status enter_sandbox(const std::string& stage, int files, const std::string& place);
/// Forbids executables and device nodes on the mount at `place`.
status remount_noexec_nodev(const char* place, bool is_read_only);

}  // namespace muster::instances
