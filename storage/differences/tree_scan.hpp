#pragma once
#include "storage/differences/tree_list.hpp"

/// Scans a directory tree, which may be in use, for differences from its index (`tree_list`).
/// Timestamps select the files to read, and digests select the blocks to report.
namespace muster::storage {

/// A file whose writer knows what has changed since the version that is listed, such as the disk of
/// a running VM.
struct tracked_file {
  std::uint64_t version =
      0;  ///< is stored in the file's stamp; a file whose listed version is the same is not read
  int fd = -1;  ///< has the content of the changed ranges
  byte_ranges changed{};
};

struct scan_root {
  std::string name;  ///< the name of the directory tree in the `tree_list`
  std::string directory;
  bool is_final = false;  ///< the directory tree is immutable, so it is scanned only once
  std::map<std::string, tracked_file> tracked{};  ///< by path within the tree
};

struct scan_options {
  frame_writer* to = nullptr;  ///< receives the changes; if null, only the list is updated
  std::uint64_t seed = 0;
  /// Called frequently. A failure aborts the scan.
  std::function<status()> keep_going = [] { return ok(); };
  /// Whether the scan must be quick. Dirty pages are then not written back first, and the next scan
  /// reads the same files again.
  bool skips_writeback = false;
  /// Called for each file that must be read. Returning true defers the comparison of its blocks;
  /// the caller later inserts the changed blocks at this position of the stream.
  std::function<bool(int fd, listed_file&)> defer_blocks{};
};

/// Scans a directory tree, writes its changes to `how.to`, and updates `listed`. Returns whether
/// anything had to be read.
/// @errors errc::refused; the list is then invalid
result<bool> scan_tree(const scan_root& tree, listed_file& listed, const scan_options& how);
/// Scans the blocks of a file that `defer_blocks` has deferred.
status scan_blocks(int fd, listed_file& listed, const scan_options& how);

/// An estimate of what a scan would read now, based on names and timestamps.
struct unread_estimate {
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
};
void count_unread(const scan_root& tree, const listed_file& listed, unread_estimate& all);

}  // namespace muster::storage
