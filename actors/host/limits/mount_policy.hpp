#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

/// The keys `security.syscalls.intercept.mount.*`. The interceptor reads them from a file, so they
/// can change while the container runs.
namespace muster::instances {

struct mount_policy {
  std::vector<std::string>
      allowed;               ///< the file systems that are mounted with the host's privileges
  string_map fuse_programs;  ///< by file system
  bool shifts_owners = false;
};

/// @errors errc::bad_request
result<mount_policy> mount_policy_of(const string_map& config);
/// Does nothing unless the container has started, or is starting, with mount interception.
status store_mount_policy(const container& c, bool is_starting);
result<mount_policy> load_mount_policy(const container& c);

}  // namespace muster::instances
