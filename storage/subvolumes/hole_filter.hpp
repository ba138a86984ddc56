#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace muster::storage {

/// Rewrites a btrfs send stream, so that zeros arrive as holes. Many kernels describe a freed range
/// of a file by writing zeros to the whole surrounding hole. Only version 2 of the stream has a
/// command for holes, so a stream of version 1 stays unchanged. Does no I/O.
class hole_filter {
public:
  /// Takes the next bytes of the stream, and returns the next bytes of the rewritten stream.
  /// @errors errc::corrupt
  result<std::string> feed(std::string_view bytes);
  /// Returns whether the bytes so far end with a complete command.
  [[nodiscard]] bool is_complete() const { return pending_.empty() && zeros_.bytes == 0; }

private:
  struct zero_range {
    std::string path;
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
  };

  void take_command(std::string_view command, std::string& out);
  void write_hole(std::string& out);

  std::string pending_;
  std::uint32_t version_ = 0;  ///< 0 until the stream's header has arrived
  zero_range zeros_;           ///< the consecutive writes of zeros that are held back
};

}  // namespace muster::storage
