#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/basic/strong.hpp"

#include <optional>
#include <string>
#include <string_view>

/// Stores how far the files of an instance or volume have advanced, in their own directory. An
/// older copy of the directory therefore has an older position.
namespace muster::instances {

constexpr const char* position_link_name = "/position";

/// The contents of the link `position`. A new position is stored here first, then in the cluster's
/// record, and then confirmed here. So `confirmed <= recorded position <= current` after any crash.
struct stored_position {
  object_id of;
  std::uint64_t current = 0;
  std::uint64_t confirmed = 0;
  bool has_tree = false;  ///< the instance has had a directory with files of its own
  bool operator==(const stored_position&) const = default;
};

/// Returns nothing if the directory has no readable position.
std::optional<stored_position> load_position(const std::string& directory);
/// Stores the position durably.
status store_position(const std::string& directory, const stored_position& position);
/// Removes the position of files that are about to get another record.
status forget_position(const std::string& directory);

/// Reads a short text that is stored as the target of a symbolic link. Unlike a file, such a link
/// is replaced without a write of data blocks, and is never seen empty after a power cut.
std::optional<std::string> read_link_text(const std::string& path);
/// Replaces the link. The caller excludes other writers, and syncs the directory if necessary.
status replace_link_text(const std::string& path, const std::string& text);

}  // namespace muster::instances
