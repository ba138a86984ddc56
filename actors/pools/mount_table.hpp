#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <vector>

namespace muster::keeper {

/// A copy of the kernel's mount table. No method accesses a mounted file system, so a stalled disk
/// cannot block the caller.
class mount_table {
public:
  static result<mount_table> read();

  /// Returns whether the directory is on a read-only mount other than the root. Symbolic links are
  /// not followed, and on a root that is read-only by design they usually lead to writable mounts.
  [[nodiscard]] bool is_read_only(const std::string& directory) const;

private:
  struct entry {
    std::string point;
    bool is_read_only = false;
  };
  std::vector<entry> entries_;
};

}  // namespace muster::keeper
