#pragma once
#include "storage/disk/descriptor.hpp"

#include <cstdint>
#include <string>
#include <string_view>

struct archive;

namespace muster::storage {

/// Writes the content of the file that libarchive's disk writer has just created. Blocks of zeros
/// become holes, as with libarchive's own option, which would write only 4 KiB at a time.
class unpacked_file {
public:
  unpacked_file(archive* writer, std::string path) : writer_(writer), path_(std::move(path)) {}

  /// Returns false if the write has failed. The reason is in the writer.
  [[nodiscard]] bool write(std::string_view bytes, std::int64_t offset);

private:
  void start_writeback(std::int64_t end);

  archive* const writer_;
  const std::string path_;
  std::optional<descriptor> file_;  ///< only of a large file
  std::int64_t writeback_end_ = 0;
};

}  // namespace muster::storage
