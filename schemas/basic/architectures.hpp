#pragma once
#include <string>
#include <string_view>
#include <vector>

/// Processor architectures, named as `uname -m` names them.
namespace muster::architectures {

/// The only architecture whose members run virtual machines.
inline constexpr const char* of_virtual_machines = "x86_64";

/// Returns the kernel's name for a Debian or OCI name such as "arm64". Other names are unchanged.
std::string kernel_name(std::string_view name);
/// Returns the Debian name for a kernel's architecture name; the inverse of `kernel_name`.
std::string debian_name(std::string_view name);
/// Returns the 32-bit architectures that a host of the architecture `host` may also run.
std::vector<std::string> personalities_of(std::string_view host);
/// Returns whether `name` is a 32-bit architecture that hosts of another architecture can run (a
/// personality).
bool is_personality(std::string_view name);
/// Returns whether a host of the architecture `host` can run `wanted`: `wanted` is empty, equal to
/// `host`, or one of its 32-bit personalities.
bool can_run(std::string_view host, std::string_view wanted);

}  // namespace muster::architectures
