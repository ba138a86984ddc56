#pragma once
#include <array>
#include <string_view>

/// The kinds of `resource_lock`, in the order of their ranks. A thread may wait for a lock only if
/// all locks that it holds come earlier in this list. The text completes the phrase "waiting for".
// clang-format off
#define MUSTER_LOCK_KINDS(K)                                                                    \
  K(shutdown,               "the shutdown that is in progress")                                 \
  K(membership,             "another join, reset, restore or change of the cluster certificate") \
  K(rebalancing,            "another rebalancing")                                              \
  K(drill_sandbox,          "another drill")                                                    \
  K(vault,                  "another run, check or key rotation of the vault")                  \
  K(vault_backup,           "another backup to the vault")                                      \
  K(backup_slot,            "the other backups of this member")                                 \
  K(backup_capture,         "another backup's copy of the instance")                            \
  K(restore_journal,        "another restore from a vault")                                     \
  K(file_recovery,          "another recovery of instances or volumes")                         \
  K(instance_recovery,      "the recovery of the instance")                                     \
  K(image_pull,             "another image pull of the project")                                \
  K(backup_handover,        "another handover of volume backups")                               \
  K(placement_scriptlet,    "another run of the placement scriptlet")                           \
  K(scriptlet_reports,      "the members' reports to another run of a scriptlet")               \
  K(authorization_scriptlet, "another run of the authorization scriptlet")                      \
  K(oidc_refresh,           "another refresh of the login")                                     \
  K(oidc_keys,              "another download of the OIDC provider's keys")                     \
  K(sql_engine,             "another SQL query")                                                \
  K(replica_sync,           "another sync of the replica")                                      \
  K(replica_store,          "the snapshot of another sync")                                     \
  K(volume_move,            "the move of the shared volume")                                    \
  K(pool_flush,             "another flush of the storage pool")                                \
  K(server_directories,     "another move of the server's images and backups")                  \
  K(base_image_transfer,    "another transfer of the base image")                               \
  K(unpacked_image,         "the unpacking or removal of the image")                            \
  K(pool_layout,            "another check of the storage pool for overlayfs")                  \
  K(fence,                  "the renewal of this member's lease")                               \
  K(device_report,          "another survey of this member's devices")                          \
  K(kvm_probe,              "another probe of KVM")                                             \
  K(limits,                 "another change of the limits or the size")                         \
  K(peer_links,             "another change of the links between peered networks")              \
  K(uplink_edges,           "another change of the uplinks")                                    \
  K(wireguard,              "another change of the WireGuard interface")                        \
  K(kernel_module,          "the loading of a kernel module")                                   \
  K(host_ruleset,           "another change of the host's nftables ruleset")                    \
  K(shared_disk,            "another operation on the shared disk")                             \
  K(zfs_import,             "the import of the ZFS pool")                                       \
  K(zfs_sync,               "another sync of the ZFS pool")                                     \
  K(zfs_handle,             "another query of the ZFS pool")                                    \
  K(incoming_snapshot,      "the transfer of another Raft snapshot")                            \
  K(volume_backup_names,    "another change of the volume's backups")                           \
  K(volume_backup_links,    "another update of the links to volume backups")                    \
  K(staging,                "another change of the staging directories")                        \
  K(name_links,             "another update of the links to instances")                         \
  K(file_position,          "another comparison of the files with their record")                \
  K(sync_history,           "another change of the instance's sync history")                    \
  K(record_file,            "another write of the record file")                                 \
  K(output_log,             "another access to the application's log")                          \
  K(confirmation,           "another write of the replica's confirmation")                      \
  K(space_reservation,      "another reservation of disk space")                                \
  K(disk_job,               "the same work on the disk")
// clang-format on

namespace muster::storage {

#define MUSTER_LOCK_NAME(name, awaited) name,
enum class lock_kind : unsigned char { MUSTER_LOCK_KINDS(MUSTER_LOCK_NAME) };
#undef MUSTER_LOCK_NAME

/// Returns what a thread that waits for a lock of this kind is waiting for.
constexpr std::string_view awaited_by(lock_kind kind) {
#define MUSTER_LOCK_TEXT(name, awaited) std::string_view(awaited),
  return std::array{MUSTER_LOCK_KINDS(MUSTER_LOCK_TEXT)}[static_cast<std::size_t>(kind)];
#undef MUSTER_LOCK_TEXT
}

/// Returns whether a thread may hold several locks of this kind.
constexpr bool is_held_in_sets(lock_kind kind) {
  return kind == lock_kind::volume_move || kind == lock_kind::backup_slot;
}

}  // namespace muster::storage
