#pragma once
#include "schemas/basic/result.hpp"
#include "storage/differences/file_metadata.hpp"

/// An index of the files in directory trees, with their metadata and block digests. It takes a few
/// thousandths of the trees' size. A sender that has the receiver's index sends only the
/// differences.
namespace muster::storage {

/// The deepest supported nesting of directories. Each level holds an open file descriptor while it
/// is processed.
inline constexpr std::size_t directory_depth_max = 400;

/// Identifies a version of a file. A file whose stamp is unchanged need not be read again.
struct file_stamp {
  std::uint64_t inode = 0;  ///< 0 means that the stamp cannot be trusted, so the file must be read
  std::uint64_t changed_ns = 0;
  bool operator==(const file_stamp&) const = default;
};

/// The `inode` of a stamp that a file's writer has given out: see `tracked_file`.
inline constexpr std::uint64_t tracked_inode = UINT64_MAX;

/// A part of a file; by default, all of it.
struct byte_range {
  std::uint64_t begin = 0;
  std::uint64_t end = UINT64_MAX;
};
using byte_ranges = std::vector<byte_range>;  ///< in ascending order

struct listed_block {
  std::uint64_t number = 0;
  std::uint64_t digest = 0;
  bool operator==(const listed_block&) const = default;
};

struct listed_file {
  file_metadata facts{};
  file_stamp stamp{};
  /// For a file with several hard links: the path under which the scan found the file first. Only
  /// the entry for that path has metadata and blocks.
  std::string first_name{};
  std::uint64_t block_bytes = 0;
  /// The digests of the non-zero blocks, in file order. All other blocks contain zeros.
  std::vector<listed_block> blocks{};
  std::map<std::string, listed_file> within{};
  /// Marks a directory tree that is immutable and complete, so that its contents are not listed.
  bool is_final = false;
};

struct tree_list {
  std::string mark;   ///< a random id for this state of the directory trees
  std::string about;  ///< free text that the caller may store with the list
  /// The seed of the block digests, which keeps an attacker from constructing collisions.
  std::uint64_t seed = 0;
  std::map<std::string, listed_file> trees;
};

/// Returns an empty list with a new random id and a new seed for its block digests.
tree_list new_list();
std::string new_list_id();

enum class list_audience : unsigned char { this_server, another };
bool write_list(const byte_sink& to, const tree_list& list, list_audience whom);
/// Reads a stored list. Its file stamps are dropped if the host has rebooted since, because a power
/// failure may lose a file's content but keep its timestamps.
/// @errors errc::not_found, errc::corrupt
result<tree_list> load_list(const std::string& path);
/// Returns the id (`mark`) of the list stored at `path`, or an empty string if there is no list.
std::string id_of_list(const std::string& path);

}  // namespace muster::storage
