#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

/// The process that answers a container's intercepted system calls. It is independent of musterd,
/// and exits with the container's monitor.
namespace muster::instances {

/// Starts the process, and returns the path of the socket for `lxc.seccomp.notify.proxy`.
/// @errors errc::refused
result<std::string> start_interceptor(const container& c);

}  // namespace muster::instances
