#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <string>

/// Streams the memory of a running VM.
namespace muster::instances::vms {

/// Returns the next part of a dump; empty at the end.
using dump_reader = std::function<result<std::string>()>;

/// Begins a dump. The guest is paused and the instance is locked until the reader is destroyed, and
/// the reader fails after 30 minutes.
/// @param directory the instance's directory
/// @param format a format of QEMU's dump-guest-memory
result<dump_reader> dump_memory(const std::string& directory, const std::string& format);

}  // namespace muster::instances::vms
