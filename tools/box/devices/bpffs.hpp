#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

/// Delegates BPF to unprivileged containers.
namespace muster::instances {

inline constexpr const char* bpffs_prefix = "security.bpffs.";
/// Returns the keys `security.bpffs.*`; nothing unless one of them delegates.
string_map bpffs_keys_of(const string_map& config);
/// Mounts a BPF file system in the container, from which its programs can create BPF tokens.
/// @errors errc::refused
status mount_bpffs(const string_map& keys, pid_t init);

}  // namespace muster::instances
