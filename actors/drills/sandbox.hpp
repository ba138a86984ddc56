#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"
#include "schemas/state_view.hpp"

/// A drill's copy runs from a sandbox: a data directory of its own. Directories, cgroups, routers
/// and DHCP reservations are all named after the data directory, so the copy shares none of them
/// with a real instance.
namespace muster::drills {

/// Returns the directory that holds the sandbox for an instance of this pool.
std::string sandbox_parent(const state_view& s, const std::string& data_dir,
                           const std::string& pool);
/// Creates the sandbox, and returns the specification of the copy. Its volumes and NICs are still
/// those of `real`.
/// @param remarks receives the devices and keys that the copy lacks, because they reach the host
result<instances::container> create_sandbox(const state_view& s, const instance& row,
                                            const instances::container& real,
                                            std::vector<std::string>& remarks);
/// Stops all copies on this member, and deletes their files. Idempotent.
status remove_sandboxes(const std::string& data_dir);

}  // namespace muster::drills
