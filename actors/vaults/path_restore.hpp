#pragma once
#include "actors/link/tls/tls_stream.hpp"
#include "actors/vaults/restore_steps.hpp"

namespace muster::workflows {

/// Connects to the SFTP server of an instance on any member.
using file_connector = std::function<result<std::shared_ptr<tls::stream>>(const instance&)>;

/// Restores one directory or file of a backup into the instance, or into the instance `options.as`,
/// on any member. If the original path exists, the suffix ".restored" is added. Blocks the calling
/// thread.
status restore_path(const context& ctx, const file_connector& connect, const vault_job& job,
                    const vault& v, const restore_selection& options, const std::string& path);

}  // namespace muster::workflows
