#pragma once
#include "schemas/basic/result.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/sha256.hpp"

#include <cstdint>
#include <string>

namespace muster::storage {

/// Compares an image file with its fingerprint in steps, for example while the file is being sent.
class fingerprint_check {
public:
  fingerprint_check(std::string path, std::string fingerprint);
  /// Reads the next `bytes` of the file.
  /// @errors errc::corrupt if the disk cannot read these bytes
  status advance(std::uint64_t bytes);
  /// Reads the rest of the file. Must be called only once.
  /// @errors errc::corrupt if the file is damaged
  status finish();

private:
  std::string path_;
  std::string fingerprint_;
  descriptor file_;
  int open_error_;
  running_sha256 digest_;
};

/// Returns whether reading the whole file could outlast a client's timeout for a response.
bool is_slow_to_check(const std::string& path);

}  // namespace muster::storage
