#pragma once
#include "actors/workflows/sessions/sftp_client.hpp"

#include <filesystem>
#include <functional>

namespace muster::workflows {

/// Copies a file or directory into an instance, with owners, modes, times, ACLs, extended
/// attributes, hard links and holes. Missing parent directories are created with the metadata of
/// the parents of `from`. Returns messages about what could not be copied; such a loss never widens
/// access. Blocks the calling thread.
/// @param keep_going is polled during the copy; if it returns an error, the copy is aborted
result<std::vector<std::string>> upload_tree(sftp_client& to, const std::filesystem::path& from,
                                             const std::string& path,
                                             const std::function<status()>& keep_going);

}  // namespace muster::workflows
