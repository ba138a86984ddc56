#pragma once
#include <sys/types.h>
#include <vector>

namespace muster::host {

/// Returns the inode numbers of the process's PID namespace and of all its ancestors, which matter
/// because containers may be nested.
std::vector<ino_t> pid_namespaces_of(pid_t pid);
/// Returns whether the process's own PID namespace is among `namespaces`.
bool is_in_pid_namespace(pid_t pid, const std::vector<ino_t>& namespaces);

}  // namespace muster::host
