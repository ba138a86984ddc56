#pragma once
#include "schemas/records.hpp"

#include <vector>

/// The options of mount and mkfs that users may choose. None of them names a file, weakens a quota,
/// or affects other volumes. Does no I/O.
namespace muster::host {

/// Returns the value of `block.filesystem`, or its default.
std::string file_system_in(const string_map& config);

struct mount_options {
  unsigned long flags = 0;
  std::string data;
};
result<mount_options> parse_mount_options(std::string_view file_system, std::string_view text);
/// Returns the arguments for mkfs.
result<std::vector<std::string>> parse_create_options(std::string_view file_system,
                                                      std::string_view text);

}  // namespace muster::host
