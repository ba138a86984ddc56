#pragma once
#include "storage/differences/tree_list.hpp"

/// One pass over a tree that may be in use: what differs from its list. Times say which files to
/// read, digests which of their blocks to tell.
namespace muster::storage {

struct tree_place {
  std::string name;  ///< in the list
  std::string folder;
  bool is_final = false;  ///< nothing ever changes in it
};

struct scan_wish {
  frame_writer* to = nullptr;  ///< gets the steps; null: it is only listed
  std::uint64_t seed = 0;
  /// Called often; its failure is that of the pass.
  std::function<status()> goes_on = [] { return ok(); };
  /// Somebody waits for its end: nothing is written back first, and what is read is read again by
  /// the next pass.
  bool is_hurried = false;
  /// True: the blocks of this file are told later, at this place among the steps.
  std::function<bool(int fd, listed_file&)> put_off{};
};

/// Brings `listed` up to date. Gives whether anything had to be read. @errors errc::refused; the
/// list is of no use then
result<bool> scan_tree(const tree_place& tree, listed_file& listed, const scan_wish& how);
/// The blocks of a file that were put off.
status scan_blocks(int fd, listed_file& listed, const scan_wish& how);

/// What a pass would read now, judged by names and times.
struct unread {
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
};
void count_unread(const tree_place& tree, const listed_file& listed, unread& all);

}  // namespace muster::storage
