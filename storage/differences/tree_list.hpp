#pragma once
#include "schemas/basic/result.hpp"
#include "storage/differences/file_facts.hpp"

/// What trees of files hold somewhere, in a few thousandths of their size: who has their list sends
/// only what differs.
namespace muster::storage {

/// Folders in folders: each takes a descriptor while it is worked on.
inline constexpr std::size_t folder_depth_max = 400;

/// A file that has the same as when it was read need not be read again.
struct file_stamp {
  std::uint64_t inode = 0;  ///< 0: it may have changed, and not show it
  std::uint64_t changed_ns = 0;
  bool operator==(const file_stamp&) const = default;
};

struct listed_block {
  std::uint64_t number = 0;
  std::uint64_t digest = 0;
  bool operator==(const listed_block&) const = default;
};

struct listed_file {
  file_facts facts{};
  file_stamp stamp{};
  /// Of a file with several names: the path of the first. Only that one has facts and blocks.
  std::string first_name{};
  std::uint64_t block_bytes = 0;
  std::vector<listed_block> blocks{};  ///< in order; all others are zeros
  std::map<std::string, listed_file> within{};
  bool is_final = false;  ///< a tree that never changes, and is there whole: nothing else is listed
};

struct tree_list {
  std::string mark;        ///< names this state of the trees
  std::string about;       ///< whatever its keeper notes
  std::uint64_t seed = 0;  ///< of digests, so that nobody can choose two blocks that have the same
  std::map<std::string, listed_file> trees;
};

/// Of nothing, with a mark and a seed of its own.
tree_list new_list();
std::string new_mark();

enum class list_for : unsigned char { this_server, another };
bool write_list(const byte_sink& to, const tree_list& list, list_for whom);
/// Stamps count only until the server starts anew: a power cut may take content, and leave times.
/// @errors errc::not_found, errc::corrupt
result<tree_list> load_list(const std::string& path);
/// Empty: there is none.
std::string mark_of_list(const std::string& path);

}  // namespace muster::storage
