#pragma once
#include "storage/differences/frames.hpp"

#include <map>
#include <optional>
#include <sys/stat.h>
#include <vector>

/// The metadata of a file, directory, symbolic link or device. The functions below take
/// descriptors, which may be `O_PATH`, follow no links, and set errno on failure.
namespace muster::storage {

struct file_metadata {
  std::uint64_t mode = 0;  ///< includes the file type; 0: the file does not exist
  std::uint64_t user = 0;
  std::uint64_t group = 0;
  std::uint64_t size = 0;  ///< the size of a regular file, or the device number of a device
  std::uint64_t written_s = 0;
  std::uint64_t written_ns = 0;
  std::string target{};  ///< target of a symbolic link
  std::map<std::string, std::string> attributes{};
  bool operator==(const file_metadata&) const = default;
};

std::optional<file_metadata> metadata_of(int fd, const struct stat& about);
/// Sets the file's owner, extended attributes, mode and modification time.
bool apply_metadata(int fd, const file_metadata& facts);

void write_metadata(frame_writer& to, const file_metadata& facts);
file_metadata read_metadata(frame_reader& from);

/// Returns a path by which the descriptor's file can be reopened.
std::string path_of_descriptor(int fd);
/// Returns the sorted names in a directory.
std::optional<std::vector<std::string>> names_in_directory(int directory);

}  // namespace muster::storage
