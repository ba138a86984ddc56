#pragma once
#include "schemas/basic/result.hpp"
#include "storage/differences/file_metadata.hpp"

/// A list of the contents of directory trees, a few thousandths of their size. A sender that has
/// the receiver's list sends only the differences.
namespace muster::storage {

/// The deepest nesting of directories. Each level holds a descriptor while it is processed.
inline constexpr std::size_t directory_depth_max = 400;

/// Identifies a version of a file. A file whose stamp is unchanged need not be read again.
struct file_stamp {
  std::uint64_t inode = 0;  ///< 0: the file may have changed without showing it
  std::uint64_t changed_ns = 0;
  bool operator==(const file_stamp&) const = default;
};

struct listed_block {
  std::uint64_t number = 0;
  std::uint64_t digest = 0;
  bool operator==(const listed_block&) const = default;
};

struct listed_file {
  file_metadata facts{};
  file_stamp stamp{};
  /// For a hard-linked file: the path of its first name. Only that entry has metadata and blocks.
  std::string first_name{};
  std::uint64_t block_bytes = 0;
  std::vector<listed_block> blocks{};  ///< in order; all others are zeros
  std::map<std::string, listed_file> within{};
  bool is_final = false;  ///< an immutable, complete tree, whose contents are not listed
};

struct tree_list {
  std::string mark;        ///< identifies this state of the trees
  std::string about;       ///< free text for the list's user
  std::uint64_t seed = 0;  ///< digest seed, which prevents chosen block collisions
  std::map<std::string, listed_file> trees;
};

/// Returns an empty list with a new mark and seed.
tree_list new_list();
std::string new_mark();

enum class list_audience : unsigned char { this_server, another };
bool write_list(const byte_sink& to, const tree_list& list, list_audience whom);
/// Reads a list. Its stamps are valid only until the host reboots, because a power failure may lose
/// content but keep timestamps.
/// @errors errc::not_found, errc::corrupt
result<tree_list> load_list(const std::string& path);
/// Returns the mark of a stored list; empty if there is none.
std::string mark_of_list(const std::string& path);

}  // namespace muster::storage
