#pragma once
#include "schemas/box/container_name.hpp"
#include "schemas/records.hpp"

#include <string>
#include <vector>

/// The layout of the data directory. Each constant is appended to the directory's path. The names
/// are a stored format; docs/reference/ports-and-files.md describes the entries.
namespace muster::paths {

// Files of the member.
inline constexpr const char* unix_socket = "/unix.socket";
inline constexpr const char* syslog_socket = "/syslog.socket";
inline constexpr const char* guest_api = "/guestapi";
inline constexpr const char* pid_file = "/incus.pid";
inline constexpr const char* addresses = "/addresses";
inline constexpr const char* server_certificate = "/server.crt";
inline constexpr const char* client_authority = "/server.ca";
inline constexpr const char* revocation_list = "/ca.crl";
inline constexpr const char* server_key = "/server.key";
inline constexpr const char* identity = "/identity";
inline constexpr const char* server_number = "/number";
inline constexpr const char* wants_init = "/wants-init";
/// The working directory of lego, while this member orders a certificate.
inline constexpr const char* acme_order = "/acme-order";
/// Exists after this member has reported a lost quorum, until the quorum is back.
inline constexpr const char* quorum_alert = "/quorum-alert";
inline constexpr const char* guard = "/guard";
/// The output and the exit codes of the last maintenance commands.
inline constexpr const char* maintenance = "/maintenance";
/// The copy of a running drill. A pool can have this directory, too.
inline constexpr const char* drill = "/drill";
inline constexpr const char* kvm_has_worked = "/kvm-has-worked";
inline constexpr const char* usage_history = "/usage";

// The Raft log and the cluster state.
inline constexpr const char* raft_log = "/raft";
inline constexpr const char* state = "/state";
inline constexpr const char* applied = "/applied";
inline constexpr const char* diverged = "/condemned";
/// The members' names, addresses and certificates, for a member that has lost its state.
inline constexpr const char* known_members = "/members";
/// Describes the damage of the Raft log for which the last repair was begun.
inline constexpr const char* log_damage = "/raft/damage";
/// Describes a replacement of the state until the cluster has a warning about it.
inline constexpr const char* unreported_replacement = "/state/unreported";
inline constexpr const char* before_repair = "/before-repair-";
inline constexpr const char* diverged_state = "/diverged-state-";
inline constexpr const char* before_recovery = "/before-recover-";
inline constexpr const char* lineage = "/set-back";
inline constexpr const char* provenance = "/begun";
inline constexpr const char* applied_records = "/made";

// Clocks that survive a restart.
inline constexpr const char* settled_clock = "/clock";
inline constexpr const char* clock_jumps = "/clock-jumps";
inline constexpr const char* running_clock = "/running-clock";

// Instances, pools, images and backups.
inline constexpr const char* containers = "/containers";
inline constexpr const char* devices = "/devices";
inline constexpr const char* disks = "/disks";
inline constexpr const char* logs = "/logs";
inline constexpr const char* pools = "/storage-pools";
inline constexpr const char* trash = "/trash";
inline constexpr const char* images = "/images";
inline constexpr const char* image_chunks = "/image-chunks";
inline constexpr const char* layers = "/layers";
inline constexpr const char* instance_backups = "/backups/instances";
inline constexpr const char* volume_backups = "/backups/custom";
inline constexpr const char* backup_trash = "/backups/trash";
inline constexpr const char* vault_cache = "/vault-cache";
inline constexpr const char* vault_restore = "/vault-restore.json";

// Networks.
inline constexpr const char* networks = "/networks";
inline constexpr const char* network_logs = "/network-logs";
inline constexpr const char* keepalived_pid = "/networks/chassis.pid";
/// No network has "@" in its name, so these names never collide with the directory of a network.
inline constexpr const char* bgp = "/networks/@bgp";
inline constexpr const char* bird_pid = "/networks/@bgp/run/pid";
inline constexpr const char* uplink_edges = "/networks/@uplinks";
inline constexpr const char* zones = "/networks/.zones";
inline constexpr const char* wireguard = "/networks/.wireguard";
inline constexpr const char* routes = "/networks/.routes";
inline constexpr const char* backend_health = "/networks/.health";
inline constexpr const char* forwards = "/networks/.doors";

inline std::string pool(const std::string& data_dir, const std::string& name) {
  return data_dir + pools + "/" + name;
}
/// Returns the directory of a custom volume or of a volume snapshot.
inline std::string volume(const std::string& data_dir, const std::string& in_pool,
                          const std::string& uuid) {
  return pool(data_dir, in_pool) + "/custom/" + uuid;
}
/// @param local_name the network's name on this member: see schemas/network_local_names.hpp
inline std::string network(const std::string& data_dir, const std::string& local_name) {
  return data_dir + networks + "/" + local_name;
}

}  // namespace muster::paths

namespace muster::instances {

/// Returns the instance that a directory name belongs to, or an unset id.
object_id container_of_name(const std::string& name);
std::string containers_directory(const std::string& data_dir);
/// Returns `containers_directory`, followed by the directories that resets have set aside.
std::vector<std::string> own_containers(const std::string& data_dir);
/// Returns whether a reset has set instances aside.
bool has_containers_aside(const std::string& data_dir);
/// Returns an instance's directory. Outside the default pool, it is a link to `pool_directory`.
std::string container_directory(const std::string& data_dir, object_id id);
std::string pool_directory(const std::string& data_dir, const std::string& pool, object_id id);
/// Returns the target of that link. It is relative, so the data directory can be moved.
std::string link_to_pool(const std::string& pool, object_id id);
/// A file in the data directory that exists if the pool `default` stores its own instances,
/// although it has no volume driver.
constexpr const char* own_instances_mark = "/default-pool-has-instances";
/// Returns whether the pool's new instances are stored in the data directory instead of in the
/// pool.
bool keeps_instances_in_data_dir(const std::string& data_dir, const std::string& pool);
/// Returns the pool that holds an existing instance's directory.
std::string pool_of(const std::string& data_dir, object_id id);
/// Returns the directory of an unpacked image, the lower layer of a pool's containers.
std::string unpacked_directory(const std::string& data_dir, const std::string& pool,
                               const std::string& image);
/// Returns whether this can be the name of an unpacked image, complete or not.
bool is_unpacked_name(std::string_view name);
/// Returns the file that holds the network namespace of an overlay network's router.
std::string router_of(const std::string& data_dir, const std::string& network);

}  // namespace muster::instances
