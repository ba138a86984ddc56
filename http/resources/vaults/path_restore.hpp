#pragma once
#include "actors/workflows/vaults/restore_steps.hpp"
#include "http/routing/api.hpp"

namespace muster::http {

/// Restores one directory or file of a backup into the instance, or into `wish.as`, on any member.
/// It goes to its original path if that is free, otherwise beside it. Blocks.
status restore_path(api& a, const request& r, const workflows::vault_job& job, const vault& v,
                    const workflows::restore_selection& options, const std::string& path);

}  // namespace muster::http
