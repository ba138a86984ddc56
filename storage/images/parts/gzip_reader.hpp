#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

struct z_stream_s;

namespace muster::storage {

/// Decompresses gzip and verifies its checksums, which libarchive ignores.
class gzip_reader {
public:
  static constexpr std::string_view magic = "\x1f\x8b\x08";
  /// A function that returns the next compressed bytes, which stay valid until the next call. It
  /// returns an empty view at the end of the input.
  using source = std::function<result<std::string_view>()>;

  explicit gzip_reader(source from);
  ~gzip_reader();
  gzip_reader(const gzip_reader&) = delete;
  gzip_reader& operator=(const gzip_reader&) = delete;

  /// Returns the next decompressed bytes, which stay valid until the next call. Returns an empty
  /// view at the end of the data.
  /// @errors errc::bad_request: the data is damaged or truncated
  result<std::string_view> next();

private:
  source from_;
  std::unique_ptr<z_stream_s> stream_;
  /// A gzip file may concatenate several streams (members). True after one of them has ended.
  bool is_between_members_ = false;
  std::vector<char> block_ = std::vector<char>(1U << 18);
};

}  // namespace muster::storage
