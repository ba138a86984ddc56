#pragma once
#include "schemas/basic/result.hpp"
#include "storage/disk/descriptor.hpp"

#include <string>

namespace muster::storage {

/// Detects write errors on a directory's file system. The kernel reports an error once to each file
/// that was open when it occurred, so create this object before the first write, and never ignore a
/// result of `sync`.
class write_error_watch {
public:
  explicit write_error_watch(std::string directory);
  /// Flushes all writes to the disk.
  /// @errors errc::unavailable: some data was lost
  [[nodiscard]] status sync() const;

private:
  const std::string directory_;
  const descriptor file_;
};

}  // namespace muster::storage
