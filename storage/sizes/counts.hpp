#pragma once
#include "storage/sizes/counted_folder.hpp"

#include <cerrno>
#include <cstring>
#include <vector>

/// The ways in which file systems count folders: a file each, and a row each in
/// counted_folder.cpp. Which one holds a folder follows from where it lies, not from the driver of
/// its pool.
namespace muster::storage {

/// Folders come as descriptors.
struct way_to_count {
  bool (*is_possible)(int above);
  status (*make)(int above, const std::string& name);
  bool (*is_one)(int folder);
  status (*hold)(int folder, std::uint64_t bytes_most);
  std::optional<counted_bytes> (*bytes_in)(int folder);
  /// It begins with what `other` holds at this moment, and shares that with it; it is on the disk.
  /// Null: the file system cannot do that.
  status (*make_like)(int other, int above, const std::string& name) = nullptr;
  /// Program that ends the counting of folders that have gone; empty: that ends by itself.
  std::vector<std::string> forget{};
};
namespace subvolumes {
extern const way_to_count way;
}
namespace projects {
extern const way_to_count way;
/// Gives an empty directory a project of its own.
status assign_project(int directory, const std::string& name);
}  // namespace projects

inline failure system_refuses(const std::string& what) {
  return fail(errc::refused, what + ": " + std::strerror(errno));
}

}  // namespace muster::storage
