#pragma once
#include "actors/workflows/vaults/restore_steps.hpp"
#include "http/routing/api.hpp"

namespace muster::http {

/// Restores one directory or file of a backup into the instance, or into the instance `options.as`,
/// on any member. If the original path exists, the suffix ".restored" is added. Blocks the calling
/// thread.
status restore_path(api& a, const request& r, const workflows::vault_job& job, const vault& v,
                    const workflows::restore_selection& options, const std::string& path);

}  // namespace muster::http
