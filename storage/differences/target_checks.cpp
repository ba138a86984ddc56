#include "storage/differences/target_checks.hpp"

#include "storage/differences/file_metadata.hpp"
#include "storage/differences/steps.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"

#include <algorithm>
#include <sys/statvfs.h>
#include <sys/xattr.h>

namespace muster::storage {

namespace {

constexpr std::uint64_t disk_block = 4096;

/// Returns whether the file system of `directory` supports the file's size, attributes and link
/// target, and sets errno if not. Only values above the limits that all file systems support are
/// tested, by creating a temporary file.
bool supports_file(const file_metadata& facts, const std::string& directory) {
  constexpr std::size_t all_take_bytes = 1000;
  constexpr std::uint64_t all_take_size = 16ULL << 30;
  if (facts.target.size() > all_take_bytes) {
    const auto link = directory + "/tried";
    ::unlink(link.c_str());
    return ::symlink(facts.target.c_str(), link.c_str()) == 0 && ::unlink(link.c_str()) == 0;
  }
  constexpr std::size_t attribute_head = 24;
  std::size_t bytes = 0;
  for (const auto& [name, value] : facts.attributes)
    bytes += attribute_head + name.size() + value.size();
  const auto size = S_ISREG(facts.mode) ? facts.size : 0;
  if (bytes < all_take_bytes && size < all_take_size) return true;
  const descriptor tried(::open(directory.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
  return ::ftruncate(tried.fd, static_cast<off_t>(size)) == 0 &&
         std::all_of(facts.attributes.begin(), facts.attributes.end(), [&](const auto& one) {
           const auto name = one.first.starts_with("user.") ? one.first : "user." + one.first;
           return ::fsetxattr(tried.fd, name.c_str(), one.second.data(), one.second.size(), 0) == 0;
         });
}

}  // namespace

status check_target_capacity(frame_reader& steps, const std::string& directory) {
  std::uint64_t bytes = 0;
  std::uint64_t inodes = 0;
  std::string name;
  while (steps.has_more()) {
    const auto what = static_cast<step>(steps.number());
    if (what == step::bytes || what == step::zeros) {
      steps.number();
      bytes += std::max(disk_block, what == step::bytes ? steps.text().size() : steps.number());
      continue;
    }
    if (what != step::nothing && what != step::done) name = steps.text();
    if (what == step::file || what == step::new_file) steps.number();
    if (what == step::alias) steps.text();
    if (what == step::new_file || what == step::directory || what == step::other) ++inodes;
    if ((what == step::done || what == step::other) &&
        !supports_file(read_metadata(steps), directory))
      return fail(errc::refused, "the file system of " + directory +
                                     " does not support the size, attributes or link of " + name +
                                     ": give the pool the same file system on all members");
  }
  if (!steps.is_good()) return fail(errc::corrupt, "the stream of file changes is damaged");
  struct statvfs disk{};
  if (::statvfs(directory.c_str(), &disk) == 0 && disk.f_files != 0 && disk.f_favail < 2 * inodes)
    return fail(errc::unavailable, "the disk of " + directory + " has too few inodes left");
  return check_room(directory, bytes + inodes * disk_block);
}

}  // namespace muster::storage
