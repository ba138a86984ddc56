#include "storage/images/disk_archive.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"

#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <unistd.h>

namespace muster::storage {

result<tarball> open_disk_archive(const std::string& file) {
  constexpr std::uint64_t any_size = 1ULL << 50;
  constexpr std::uint64_t entries_max = 1'000'000;
  constexpr std::uint64_t any_ratio = 1U << 20;
  std::error_code failed;
  const auto bytes = std::filesystem::file_size(file, failed);
  if (failed) return fail(errc::unavailable, "Failed to read " + file + ": " + failed.message());
  return tarball::open({file, 0, bytes}, {any_size, entries_max, any_ratio});
}

status extract_disk(tarball& from, archive_entry* entry, const std::string& path,
                    const std::function<void()>& report) {
  constexpr std::size_t page = 4096;
  constexpr std::uint64_t piece_bytes = 64U << 20;
  const auto write_failure = [&] {
    return fail(errc::refused, "Failed to write " + path + ": " + std::strerror(errno));
  };
  const descriptor to(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (to.fd < 0 || ::ftruncate(to.fd, archive_entry_size(entry)) != 0) return write_failure();
  const std::string directory = std::filesystem::path(path).parent_path();
  std::uint64_t since = piece_bytes;
  auto taken = from.blocks([&](std::string_view block, la_int64_t at) -> status {
    since += block.size();
    if (since >= piece_bytes) {
      since = 0;
      report();
      if (::fdatasync(to.fd) != 0) return write_failure();
      const auto left = static_cast<std::uint64_t>(archive_entry_size(entry) - at);
      MUSTER_TRY(check_room(directory, std::min(left, piece_bytes)));
    }
    while (!block.empty()) {
      const auto some = block.substr(0, page - static_cast<std::size_t>(at) % page);
      const bool is_empty =
          some[0] == 0 && std::memcmp(some.data(), some.data() + 1, some.size() - 1) == 0;
      if (!is_empty &&
          ::pwrite(to.fd, some.data(), some.size(), at) != static_cast<ssize_t>(some.size()))
        return write_failure();
      at += static_cast<la_int64_t>(some.size());
      block.remove_prefix(some.size());
    }
    return ok();
  });
  return taken && ::fsync(to.fd) != 0 ? write_failure() : taken;
}

}  // namespace muster::storage
