#include "storage/images/split_image.hpp"

#include "storage/disk/descriptor.hpp"

#include <archive.h>

#include <algorithm>
#include <array>
#include <fcntl.h>
#include <memory>
#include <optional>
#include <string_view>
#include <unistd.h>

namespace muster::storage {

namespace {

constexpr std::size_t boundary_block_bytes = 64U << 10;
constexpr std::uint64_t metadata_archive_bytes_max = 1U << 30;  ///< after decompression

bool has_only_zeros(std::string_view bytes) { return bytes.find_first_not_of('\0') == bytes.npos; }

/// Reads the first `size` bytes of a file.
struct metadata_file {
  int fd = -1;
  std::uint64_t size = 0;
  std::uint64_t position = 0;
  std::array<char, boundary_block_bytes> block{};

  /// Reads the next bytes into `block`. Returns their number, 0 at the end, or -1.
  ssize_t read_block() {
    const auto wanted = std::min<std::uint64_t>(block.size(), size - position);
    const auto n = ::pread(fd, block.data(), wanted, static_cast<off_t>(position));
    position += static_cast<std::uint64_t>(std::max<ssize_t>(n, 0));
    return n;
  }

  bool is_padding_from(std::uint64_t offset) {
    if (offset > size) return false;
    for (position = offset; position < size;) {
      const auto n = read_block();
      if (n <= 0 || !has_only_zeros({block.data(), static_cast<std::size_t>(n)})) return false;
    }
    return true;
  }
};

using archive_reader = std::unique_ptr<archive, int (*)(archive*)>;

/// Opens the file with a decompressor and one format of libarchive. Returns null if that fails.
archive_reader open_metadata(metadata_file& file, int (*support_format)(archive*)) {
  archive_reader reader(archive_read_new(), archive_read_free);
  const auto read = [](archive*, void* from, const void** block) -> la_ssize_t {
    auto& source = *static_cast<metadata_file*>(from);
    *block = source.block.data();
    return source.read_block();
  };
  bool is_ready = true;
  for (const auto support :
       {support_format, archive_read_support_filter_gzip, archive_read_support_filter_bzip2,
        archive_read_support_filter_xz, archive_read_support_filter_lzma,
        archive_read_support_filter_zstd, archive_read_support_filter_lz4})
    is_ready = is_ready && support(reader.get()) == ARCHIVE_OK;
  file.position = 0;
  if (!is_ready || archive_read_open(reader.get(), &file, nullptr, read, nullptr) != ARCHIVE_OK)
    reader.reset();
  return reader;
}

/// Returns the offset in the decompressed tar archive at which its last entry ends.
std::optional<std::uint64_t> end_of_entries(metadata_file& file) {
  const auto reader = open_metadata(file, archive_read_support_format_tar);
  if (!reader) return std::nullopt;
  archive_entry* entry = nullptr;
  int code = ARCHIVE_OK;
  while (code == ARCHIVE_OK || code == ARCHIVE_WARN)
    code = archive_read_next_header(reader.get(), &entry);
  if (code != ARCHIVE_EOF) return std::nullopt;
  return static_cast<std::uint64_t>(archive_read_header_position(reader.get()));
}

/// Returns whether the entries are followed only by zeros, and by at least `end_marker_bytes`.
bool is_one_tar_archive(metadata_file& file, std::uint64_t end_marker_bytes) {
  const auto end = end_of_entries(file);
  const auto reader = open_metadata(file, archive_read_support_format_raw);
  archive_entry* entry = nullptr;
  if (!end || !reader || archive_read_next_header(reader.get(), &entry) != ARCHIVE_OK) return false;
  std::array<char, boundary_block_bytes> block{};
  std::uint64_t total = 0;
  for (;;) {
    const auto n = archive_read_data(reader.get(), block.data(), block.size());
    if (n < 0 || total > *end + metadata_archive_bytes_max) return false;
    if (n == 0) break;
    const std::string_view bytes(block.data(), static_cast<std::size_t>(n));
    const auto in_entries = std::min<std::uint64_t>(bytes.size(), *end - std::min(*end, total));
    if (!has_only_zeros(bytes.substr(in_entries))) return false;
    total += bytes.size();
  }
  return total >= *end + end_marker_bytes &&
         file.is_padding_from(static_cast<std::uint64_t>(archive_filter_bytes(reader.get(), -1)));
}

/// Returns the size that the superblock states; nothing if the file is not a SquashFS.
std::optional<std::uint64_t> squashfs_size(metadata_file& file) {
  constexpr int size_at = 40;
  constexpr int size_end = 48;
  file.position = 0;
  if (file.read_block() < size_end || std::string_view(file.block.data(), 4) != "hsqs")
    return std::nullopt;
  std::uint64_t size = 0;
  for (std::size_t at = size_end; at > size_at; --at)
    size = size << 8 | static_cast<unsigned char>(file.block.at(at - 1));
  return size;
}

/// Returns whether the first `bytes` of a file are one archive, followed only by padding.
result<bool> is_one_archive(const std::string& path, std::uint64_t bytes,
                            std::uint64_t end_marker_bytes) {
  const descriptor opened(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (opened.fd < 0) return fail(errc::unavailable, "Cannot open the image file " + path);
  metadata_file file{opened.fd, bytes};
  const auto size = squashfs_size(file);
  return size ? file.is_padding_from(*size) : is_one_tar_archive(file, end_marker_bytes);
}

}  // namespace

status check_single_archive(const std::string& path, std::uint64_t size_bytes) {
  const auto is_one = is_one_archive(path, size_bytes, 0);
  MUSTER_TRY(is_one);
  if (*is_one) return ok();
  return fail(errc::bad_request,
              "Cannot import the image: its file has data after the end of the archive. Import a "
              "split image as two files, or pack the image again");
}

status check_image_boundary(const std::string& path, std::uint64_t root_at) {
  constexpr std::uint64_t end_marker_bytes = 512;
  if (root_at == 0) return ok();
  const auto is_one = is_one_archive(path, root_at, end_marker_bytes);
  MUSTER_TRY(is_one);
  if (*is_one) return ok();
  return fail(
      errc::bad_request,
      "Cannot import the split image: its metadata file is truncated, or has data after the "
      "end of the archive. Create the metadata file again with tar");
}

}  // namespace muster::storage
