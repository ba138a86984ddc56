#pragma once
#include "storage/differences/tree_list.hpp"

namespace muster::storage {

/// Reads all files of a directory that nothing writes to, and follows no symbolic links.
/// @param expected if not null, the names, types, permissions, owners and contents must match this
/// list
/// @param keep_going called between reads; its error ends the check
/// @errors errc::corrupt names the first file that differs or cannot be read
status check_tree(const std::string& directory, const listed_file* expected, std::uint64_t seed,
                  const std::function<status()>& keep_going);

}  // namespace muster::storage
