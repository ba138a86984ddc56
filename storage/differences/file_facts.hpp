#pragma once
#include "storage/differences/frames.hpp"

#include <map>
#include <optional>
#include <sys/stat.h>
#include <vector>

/// What a file, folder, link or device is beside its content. Files are named by descriptors, which
/// may be of `O_PATH`: no link is followed. Where something fails, errno says why.
namespace muster::storage {

struct file_facts {
  std::uint64_t mode = 0;  ///< with its kind; 0: there is none
  std::uint64_t user = 0;
  std::uint64_t group = 0;
  std::uint64_t size = 0;  ///< of a file; of a device its number
  std::uint64_t written_s = 0;
  std::uint64_t written_ns = 0;
  std::string target{};  ///< of a link
  std::map<std::string, std::string> attributes{};
  bool operator==(const file_facts&) const = default;
};

std::optional<file_facts> facts_of(int fd, const struct stat& about);
/// Owner, attributes, mode and time.
bool give_facts(int fd, const file_facts& facts);

void write_facts(frame_writer& to, const file_facts& facts);
file_facts read_facts(frame_reader& from);

/// By which it is opened again.
std::string path_of_descriptor(int fd);
/// Sorted.
std::optional<std::vector<std::string>> names_in_folder(int folder);

}  // namespace muster::storage
