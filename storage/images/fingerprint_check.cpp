#include "storage/images/fingerprint_check.hpp"

#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "storage/images/image_files.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <limits>
#include <unistd.h>
#include <utility>
#include <vector>

namespace muster::storage {

namespace {

constexpr const char* damaged_image_words = " is damaged: ";

failure damaged_image_file(const std::string& path, const std::string& why) {
  return fail(errc::corrupt, "the file " + path + damaged_image_words + why);
}

/// A bad sector, or a checksum error of btrfs or ZFS, shows as an error of `read`.
failure unreadable_image_file(const std::string& path, int code) {
  if (code == EIO || code == EBADMSG || code == EUCLEAN)
    return damaged_image_file(path, std::strerror(code));
  return fail(errc::unavailable, path + ": " + std::strerror(code));
}

}  // namespace

fingerprint_check::fingerprint_check(std::string path, std::string fingerprint)
    : path_(std::move(path)),
      fingerprint_(std::move(fingerprint)),
      file_(::open(path_.c_str(), O_RDONLY | O_CLOEXEC)),
      open_error_(errno) {}

status fingerprint_check::advance(std::uint64_t bytes) {
  constexpr std::uint64_t part_bytes = 1U << 18;
  if (file_.fd < 0) return unreadable_image_file(path_, open_error_);
  std::vector<char> part(std::min(bytes, part_bytes));
  while (bytes != 0) {
    const auto n = ::read(file_.fd, part.data(), std::min(bytes, part_bytes));
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return unreadable_image_file(path_, errno);
    if (n == 0) break;
    digest_.take({part.data(), static_cast<std::size_t>(n)});
    bytes -= static_cast<std::uint64_t>(n);
  }
  return ok();
}

status fingerprint_check::finish() {
  MUSTER_TRY(advance(std::numeric_limits<std::uint64_t>::max()));
  const auto found = hex(digest_.finish());
  return found == fingerprint_ ? ok() : damaged_image_file(path_, "its fingerprint is " + found);
}

bool is_slow_to_check(const std::string& path) {
  constexpr std::uint64_t usual_bytes = 1U << 30;
  static const char* const smaller = test_wish("MUSTER_TEST_LARGE_IMAGE_BYTES");
  std::error_code missing;
  const auto bytes = std::filesystem::file_size(path, missing);
  return !missing && bytes > units::number(smaller != nullptr ? smaller : "").value_or(usual_bytes);
}

status check_fingerprint(const std::string& path, const std::string& fingerprint) {
  return fingerprint_check(path, fingerprint).finish();
}

bool reports_damage(const failure& why) { return why.detail.contains(damaged_image_words); }

}  // namespace muster::storage
