#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/basic/streams.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/parts/gzip_reader.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

namespace muster::storage {

/// Some of a file: another one may lie behind it.
struct file_part {
  std::string path;
  std::uint64_t from = 0;
  std::uint64_t bytes = 0;
};

/// A tarball as it lies in a file, or a squashfs there as sqfs2tar tells it. That program has no
/// rights but to read a copy of the squashfs, and little memory.
class tar_bytes {
public:
  /// @errors errc::unavailable, errc::refused if sqfs2tar is missing
  static result<std::unique_ptr<tar_bytes>> open(const file_part& of);
  ~tar_bytes();
  tar_bytes(const tar_bytes&) = delete;
  tar_bytes& operator=(const tar_bytes&) = delete;

  /// Good until the next call; empty at the end. @errors errc::unavailable, errc::bad_request if
  /// the squashfs is damaged
  result<std::string_view> next();
  /// Passes over up to `bytes` of a plain file without reading them. Returns their number.
  std::uint64_t skip(std::uint64_t bytes);
  /// Whether `next` decompresses, and verifies a checksum when it reaches the end.
  [[nodiscard]] bool is_gzip() const { return gzip_ != nullptr; }

private:
  tar_bytes(int fd, std::uint64_t left, pid_t teller) : from_(fd), left_(left), teller_(teller) {}
  static result<std::unique_ptr<tar_bytes>> open_squashfs(const file_part& of, int file);
  result<std::string_view> read_block();
  /// Its exit code.
  int wait_for_teller();

  const descriptor from_;
  std::uint64_t left_;
  pid_t teller_;  ///< sqfs2tar; 0: none
  std::vector<char> block_ = std::vector<char>(1u << 18);
  std::unique_ptr<gzip_reader> gzip_;
};

/// Writes a tarball with the given compression.
using tar_packer = std::function<status(const std::string& compression, const part_sink& take)>;
/// Passes the archive that `pack` writes to `take`. For the compression "squashfs", the tarball is
/// converted in an unnamed file in `directory`.
status pack_archive(const std::string& compression, const std::string& directory,
                    const tar_packer& pack, const part_sink& take);

}  // namespace muster::storage
