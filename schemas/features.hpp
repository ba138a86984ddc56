#pragma once
#include "schemas/codec/levels.hpp"
#include "schemas/state_view.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

/// The features that depend on the cluster's format level: name, first level, and description.
/// The level of a released feature never changes, because old log entries are applied by it.
// clang-format off
#define MUSTER_FEATURES(X)                                                                         \
  X(validated_records, second,                                                                     \
    "The state machine validates names and enforces project restrictions")                         \
  X(due_templates, second, "Instances record which templates are due")                             \
  X(image_origins, second, "Images record their origin and their last use")                        \
  X(trusted_image_origins, third, "Images record whether a trusted client named their server")     \
  X(restricted_host_access, third,                                                                 \
    "Restricted projects cannot name host interfaces or any host path")                            \
  X(tmpfs_pools, third, "Pools of the driver tmpfs")                                               \
  X(healing_sets_status, third, "The command that heals an instance also sets its status")         \
  X(forced_project_deletion, third, "Members delete their part of a project on request")           \
  X(replicas, fourth, "Instances have replicas on other members")                                  \
  X(overlay_networks, fourth,                                                                      \
    "Networks that span members, networks of projects, and their checks")                          \
  X(nic_options, fourth, "The state machine checks a NIC's ACLs, VLANs, routes and address none")  \
  X(restricted_low_level_keys, fourth,                                                             \
    "A project's restrictions decide on low-level keys and mount options")                         \
  X(volume_subpaths, fourth, "A disk device attaches a subdirectory of a volume")                  \
  X(volumes_move_with_instance, fourth, "Custom volumes move with their instance")                 \
  X(verbatim_expiry, fourth, "An expiry time is stored as the client wrote it")                    \
  X(virtual_machines, fifth, "VMs, their devices, and their keys in restricted projects")          \
  X(application_containers, fifth,                                                                 \
    "OCI images, and the addresses and load balancers of their containers")                        \
  X(tenant_vm_and_oci_keys, fifth,                                                                 \
    "Restricted projects set the basic keys of VMs and applications")                              \
  X(vaults, fifth, "Backup repositories")                                                          \
  X(large_clusters, fifth, "In a large cluster, spare members do not connect to each other")       \
  X(typed_calls, sixth, "Members exchange typed calls and events, not HTTP requests")              \
  X(host_reports, sixth,                                                                           \
    "Members report their hosts, and networks are checked against the reports")                    \
  X(server_warnings, sixth, "Members report on their certificates and servers")                    \
  X(host_devices, sixth, "Devices of the host are passed through to instances")                    \
  X(extended_instance_keys, sixth,                                                                 \
    "The instance keys of this level, and the key table's rules for tenants")                      \
  X(extended_devices, sixth,                                                                       \
    "The device types and options of this level, and their rules for tenants")                     \
  X(extended_vm_devices, sixth,                                                                    \
    "VMs have shared directories and macvlan NICs, and move live with volumes")                    \
  X(volume_pools, sixth, "Pools whose driver manages a volume for each instance")                  \
  X(frozen_snapshots, sixth, "A VM's snapshot records whether its file systems were frozen")       \
  X(first_use, sixth, "The state machine records the first use of instances and volumes")          \
  X(movable_backups, sixth, "Instances and volumes that have backups can move")                    \
  X(power_intent, sixth, "An instance's record keeps its intended power state during a move")      \
  X(inherited_fencing, sixth,                                                                      \
    "The confirmation of fencing stays valid for an instance's new owner")                         \
  X(idle_replicas, sixth, "The replicas of an unchanged instance need no sync")                    \
  X(requested_promotions, sixth, "Users promote replicas, also outdated or incomplete ones")       \
  X(prepared_failover, sixth, "Members prepare a failover while the owner is silent")              \
  X(member_return, sixth, "A lost member restores its own state when it returns")                  \
  X(keep_replicated_instances, sixth,                                                              \
    "Instances that have a replica survive the removal of their member")                           \
  X(member_replacement, sixth,                                                                     \
    "A joining member inherits the keys of the member that it replaces")                           \
  X(maintenance_plans, sixth,                                                                      \
    "Evacuation plans, rolling maintenance, drills and suspended failover")                        \
  X(declared_references, sixth, "References follow the renaming or removal of their target")       \
  X(network_numbers, sixth, "The state machine allocates tunnel ids and the numbers of networks")  \
  X(network_isolation, sixth, "New networks are isolated from other projects")                     \
  X(nic_acls, sixth, "NICs have their own ACLs on all types of network that support ACLs")         \
  X(stable_leases, sixth, "The state machine allocates and holds the addresses of dynamic NICs")   \
  X(exclusive_listen_addresses, sixth,                                                             \
    "A NIC cannot have the address of a forward or load balancer")                                 \
  X(tenant_networking, sixth,                                                                      \
    "Restricted projects use uplink networks, forwards and load balancers")                        \
  X(network_peers, sixth, "Networks are peered")                                                   \
  X(expanded_zone_checks, sixth,                                                                   \
    "The state machine checks a zone's qualified names and total size")                            \
  X(application_revisions, sixth, "Applications have revisions, which keep their images")          \
  X(movable_applications, sixth, "An application's replicas and their logs move to other members") \
  X(application_renames, sixth, "Load balancers follow the renaming of an application")            \
  X(extended_vaults, sixth, "Newer vault keys, restore steps, and checks without a restore")       \
  X(service_keys, sixth, "The server keys oidc.*, acme.*, logging.* and notify.*")                 \
  X(audit_events, sixth, "The event history keeps audit events")                                   \
  X(volume_owners, seventh, \
    "A volume records its instance, and no restore makes a released volume dependent again") \
  X(packed_disk_volumes, seventh, "Block volumes are packed as disk images")                       \
  X(copy_destinations, seventh,                                                                    \
    "A copy records its destination, and placement knows where it is made")                        \
  X(full_root_copies, seventh, "The instance key rootfs.full_copy")                                \
  X(peer_address_checks, seventh, "Peered networks cannot take the addresses of another object")   \
  X(problem_records, seventh,                                                                      \
    "Warnings say who can remove their cause, and each failover has a warning of its own")         \
  X(volume_replicas, seventh,                                                                      \
    "Volumes record their replicas, which outlive the replicas of instances")                      \
  X(volume_identities, seventh,                                                                    \
    "Moves and snapshot restores never replace a volume by another of the same name")              \
  X(lasting_replicas, seventh,                                                                     \
    "Replicas stay usable through rebuilds, rollouts and the recovery of an instance")             \
  X(vault_selections, seventh, "Vaults follow the renaming of what they select")                   \
  X(confirmed_backups, seventh, "A backup counts only after its attempt was recorded as complete") \
  X(default_pool_storage, seventh, "A new pool named default stores its own instances")            \
  X(atomic_stateful_stops, seventh, "One log entry stops a VM and orders its memory to be saved")  \
  X(unpacked_images, seventh,                                                                      \
    "An unpacked image belongs to its instances, and counts towards their project's limit")        \
  X(intact_image_copies, seventh, "Only an intact file counts as a copy of an image")              \
  X(surviving_disks, seventh,                                                                      \
    "The records of instances, volumes and replicas outlive the replacement of their member")      \
  X(planned_stops, seventh,                                                                        \
    "Planned stops and suspensions are recorded with a lease, and end after a set time")           \
  X(surrendered_instances, seventh,                                                                \
    "An instance fails over from a member that is online, but cannot run the instance")            \
  X(recreation_with_snapshots, seventh,                                                            \
    "A failover recreates an instance that has snapshots, and leaves them with its old files")     \
  X(event_hubs, seventh, "Members publish events, and event hubs relay them")
// clang-format on

namespace muster {

/// Behaviour that all members must know before any member uses it. The values are not stored.
enum class feature : std::uint8_t {
#define MUSTER_FEATURE_NAME(name, level, description) name,
  MUSTER_FEATURES(MUSTER_FEATURE_NAME)
#undef MUSTER_FEATURE_NAME
};

struct feature_row {
  std::string_view name;
  std::uint32_t level;
  std::string_view description;
};

/// One row for each `feature`, in the order of the enumeration.
inline constexpr std::array feature_table{
#define MUSTER_FEATURE_ROW(name, level, description) feature_row{#name, levels::level, description},
    MUSTER_FEATURES(MUSTER_FEATURE_ROW)
#undef MUSTER_FEATURE_ROW
};

/// Returns the first format level that has the feature.
[[nodiscard]] constexpr std::uint32_t required_level(feature wanted) {
  return feature_table[static_cast<std::size_t>(wanted)].level;
}

/// Returns whether a cluster at this format level has the feature.
[[nodiscard]] constexpr bool supports(std::uint32_t level, feature wanted) {
  return level >= required_level(wanted);
}

/// Returns whether the cluster has the feature. A state without a cluster record has no feature.
[[nodiscard]] inline bool supports(const state_view& state, feature wanted) {
  return supports(state.cluster_level(), wanted);
}

}  // namespace muster
