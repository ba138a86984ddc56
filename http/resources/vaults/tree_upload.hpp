#pragma once
#include "http/resources/files/sftp_client.hpp"

#include <filesystem>
#include <functional>

namespace muster::http {

/// Copies a file or directory into an instance, with owners, modes, times, ACLs, extended
/// attributes, hard links and holes. Missing parent directories get those of the parents of `from`.
/// Returns what could not be carried over, for the user; such a loss never widens access. Blocks.
/// @param keep_going an error of it ends the copy
result<std::vector<std::string>> upload_tree(sftp_client& to, const std::filesystem::path& from,
                                             const std::string& path,
                                             const std::function<status()>& keep_going);

}  // namespace muster::http
