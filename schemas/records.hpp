#pragma once
#include "schemas/access_records.hpp"
#include "schemas/application_records.hpp"
#include "schemas/basic/kinds.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/device_records.hpp"
#include "schemas/drill_records.hpp"
#include "schemas/evacuation_records.hpp"
#include "schemas/image_records.hpp"
#include "schemas/maintenance_records.hpp"
#include "schemas/network_records.hpp"
#include "schemas/notification_records.hpp"
#include "schemas/recovery_records.hpp"
#include "schemas/replica_records.hpp"
#include "schemas/requestor.hpp"
#include "schemas/spread_records.hpp"
#include "schemas/tables.hpp"
#include "schemas/vault_records.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

/// The rows of the replicated state, as plain values. schemas/records.capnp is their form on disk.
///
/// FIELDS_x names each field of x and what it is called there, in the order of the struct. Codec
/// and digest are made of it; a list that lacks a field does not compile. Later fields also name
/// the first format that has them (codec/levels.hpp) and their mark in the digest, which is the
/// next number of the record: F(root_at, RootAt, second, 1). Unless set they are neither written
/// nor digested. Two with mark 0 are older than that rule: always written, digested without mark.
namespace muster {

/// Numbers given out by apply. One row.
struct counters {
  static constexpr table where = table::counters;
  record_head head;
  std::uint64_t next_object = 1;
  std::uint64_t next_member = 1;
  std::uint64_t next_event = 1;
  /// The oldest that is kept; 0: they lie in a ring, as in the first format.
  std::uint64_t first_event = 0;
  std::uint64_t event_bytes = 0;  ///< of all events that were counted
  bool operator==(const counters&) const = default;
};
#define FIELDS_counters(F)                                                          \
  F(next_object, NextObject), F(next_member, NextMember), F(next_event, NextEvent), \
      F(first_event, FirstEvent, second, 1), F(event_bytes, EventBytes, second, 2)

/// What the cluster is. One row.
struct cluster {
  static constexpr table where = table::cluster;
  record_head head;
  std::string uuid;
  bool enabled = false;     ///< false: one standalone server
  std::string certificate;  ///< PEM that clients are shown; empty when standalone
  std::uint32_t level = 1;  ///< what apply may do; never falls
  std::uint64_t epoch_counter = 1;
  std::uint64_t epoch_random = 0;
  std::string
      fingerprint{};  ///< of a certificate that was replaced: SHA-256, lower hex; else empty
  std::uint32_t vrrp_id = 0;  ///< virtual router id of shared addresses; 0 below level 11
  bool operator==(const cluster&) const = default;
};
#define FIELDS_cluster(F)                                                                        \
  F(uuid, Uuid), F(enabled, Enabled), F(certificate, Certificate), F(level, Level),              \
      F(epoch_counter, EpochCounter), F(epoch_random, EpochRandom), F(fingerprint, Fingerprint), \
      F(vrrp_id, VrrpId, sixth, 1)

/// Cluster-wide server keys. One row.
struct server_config {
  static constexpr table where = table::server_config;
  record_head head;
  string_map config;
  bool operator==(const server_config&) const = default;
};
#define FIELDS_server_config(F) F(config, Config)

enum class member_state : std::uint8_t {
  created,
  evacuated,
  evacuating,
  restoring,
  returned,  ///< back after a failure: it runs its own instances, and gets no new ones yet
  last = returned
};

/// A server of the cluster. head.id is its member id.
struct member {
  static constexpr table where = table::member;
  record_head head;
  std::string name;
  std::string address;       ///< host:port
  std::string certificate;   ///< its own server certificate, PEM
  std::string fingerprint;   ///< SHA-256 of that, lower hex
  std::string architecture;  ///< uname -m
  std::string description;
  std::string failure_domain = "default";
  string_map config;
  std::vector<std::string> groups{"default"};
  std::vector<std::string> roles;  ///< set by hand; the automatic ones come from the configuration
  member_state state = member_state::created;
  std::string join_secret_hash;  ///< of the token it came with; makes a repeated join harmless
  string_map own_config;         ///< server keys of this member alone
  bool is_witness = false;       ///< only votes: has no instances, pools, networks or images
  [[nodiscard]] member_id id() const { return {head.id.value}; }
  bool operator==(const member&) const = default;
};
#define FIELDS_member(F)                                                                        \
  F(name, Name), F(address, Address), F(certificate, Certificate), F(fingerprint, Fingerprint), \
      F(architecture, Architecture), F(description, Description),                               \
      F(failure_domain, FailureDomain), F(config, Config), F(groups, Groups), F(roles, Roles),  \
      F(state, State), F(join_secret_hash, JoinSecretHash), F(own_config, OwnConfig),           \
      F(is_witness, IsWitness, sixth, 1)
/// Whether instances may come to it: it is in service, or about to be.
inline bool may_receive(const member& m) {
  return !m.is_witness && m.state != member_state::evacuated && m.state != member_state::evacuating;
}

struct certificate {
  static constexpr table where = table::certificate;
  record_head head;
  std::string fingerprint;
  std::string type = "client";
  std::string name;
  std::string pem;
  std::string description;
  bool restricted = false;
  std::vector<std::string> projects;
  bool operator==(const certificate&) const = default;
};
#define FIELDS_certificate(F)                                             \
  F(fingerprint, Fingerprint), F(type, Type), F(name, Name), F(pem, Pem), \
      F(description, Description), F(restricted, Restricted), F(projects, Projects)

enum class token_kind : std::uint8_t { join, trust, last = trust };

/// A secret somebody may present once. It is shown to users as an operation of class "token".
struct token {
  static constexpr table where = table::token;
  record_head head;
  token_kind kind = token_kind::join;
  std::string uuid;           ///< operation id
  std::string name;           ///< of the member or client to be
  std::string secret_hash;    ///< SHA-256 of the secret, lower hex
  std::string sealed_secret;  ///< the secret for list-tokens, AES-256-GCM under a key from
                              ///< cluster.key, base64
  std::vector<std::string> addresses;
  std::string fingerprint;       ///< of the certificate that clients are shown
  std::uint64_t expires_ms = 0;  ///< 0: never
  std::string claimed_by;        ///< fingerprint of the one certificate that may finish the join
  bool restricted = false;       ///< trust: properties of the certificate to be
  std::vector<std::string> projects;
  std::string location;  ///< member that made it
  member_id replaces;    ///< join: the member of that name, which has lost its disk
  bool operator==(const token&) const = default;
};
#define FIELDS_token(F)                                                                     \
  F(kind, Kind), F(uuid, Uuid), F(name, Name), F(secret_hash, SecretHash),                  \
      F(sealed_secret, SealedSecret), F(addresses, Addresses), F(fingerprint, Fingerprint), \
      F(expires_ms, ExpiresMs), F(claimed_by, ClaimedBy), F(restricted, Restricted),        \
      F(projects, Projects), F(location, Location), F(replaces, Replaces)

struct project {
  static constexpr table where = table::project;
  record_head head;
  std::string name;
  std::string description;
  string_map config;
  std::vector<deleted_image> deleted_images{};  ///< the oldest first
  bool operator==(const project&) const = default;
};
#define FIELDS_project(F)                                        \
  F(name, Name), F(description, Description), F(config, Config), \
      F(deleted_images, DeletedImages, seventh, 1)

struct profile {
  static constexpr table where = table::profile;
  record_head head;
  std::string name;
  std::string description;
  string_map config;
  device_map devices;
  bool operator==(const profile&) const = default;
};
#define FIELDS_profile(F) \
  F(name, Name), F(description, Description), F(config, Config), F(devices, Devices)

/// What somebody wants an instance to be.
enum class power : std::uint8_t { stopped, running, frozen, last = frozen };
/// What the owner last saw.
enum class instance_status : std::uint8_t {
  creating,
  stopped,
  running,
  frozen,
  error,
  last = error
};

/// Configuration of an instance until its next start: which templates of its image are due then.
constexpr const char* due_templates_key = "volatile.apply_template";
/// Begins the keys of its configuration that users have noted of its root disk as a volume, and its
/// description as one.
constexpr std::string_view volume_notes = "volatile.volume.";
constexpr const char* volume_description_key = "volatile.volume.description";

struct instance {
  static constexpr table where = table::instance;
  record_head head;
  std::string name;
  std::string uuid;
  std::string architecture;
  std::string type = "container";
  std::string description;
  std::string image_fingerprint;
  string_map config;
  device_map devices;
  std::vector<std::string> profiles;
  bool ephemeral = false;
  bool stateful = false;
  member_id owner;               ///< the one member that may run it
  std::uint64_t generation = 1;  ///< raised by apply at each change of owner; drivers carry it
  power wanted = power::stopped;
  instance_status status = instance_status::creating;
  std::uint64_t last_used_ms = 0;
  std::string operation;  ///< intent: uuid of the creation that has not ended
  std::string tree;       ///< folder of its own files since its last restore; empty: as created
  /// Files of this generation and later ones live on in the owner's; 0: its files have never been
  /// carried to another member.
  std::uint64_t carried = 0;
  std::vector<member_id> holders;  ///< other members that are to have a replica of its files
  /// Of these, who has a whole one of the files that it has now.
  std::vector<member_id> seeded;
  /// Generations whose last files were left behind: it went on from a replica.
  std::vector<std::uint64_t> lost;
  /// The power state to return to, while a restart or a move keeps the instance stopped.
  power resume = power::stopped;
  member_id origin{};  ///< the member that it left in an evacuation or a failover
  /// The host devices that a VM holds exclusively, from its start until it has stopped. Maps the
  /// address of each host device to the name of the VM's device.
  string_map claims{};
  /// The uuids of the volumes that were created or recovered for the dependent disks of this
  /// instance. Only commands and the instance's file `record` have them, and the state never does.
  std::vector<std::string> new_volumes{};
  bool operator==(const instance&) const = default;
};
#define FIELDS_instance(F)                                                                        \
  F(name, Name), F(uuid, Uuid), F(architecture, Architecture), F(type, Type),                     \
      F(description, Description), F(image_fingerprint, ImageFingerprint), F(config, Config),     \
      F(devices, Devices), F(profiles, Profiles), F(ephemeral, Ephemeral), F(stateful, Stateful), \
      F(owner, Owner), F(generation, Generation), F(wanted, Wanted), F(status, Status),           \
      F(last_used_ms, LastUsedMs), F(operation, Operation), F(tree, Tree, second, 0),             \
      F(carried, Carried, second, 0), F(holders, Holders, fourth, 1),                             \
      F(seeded, Seeded, fourth, 2), F(lost, Lost, fourth, 3), F(resume, Resume, sixth, 4),        \
      F(origin, Origin, sixth, 5), F(claims, Claims, sixth, 6),                                   \
      F(new_volumes, NewVolumes, seventh, 7)

constexpr const char* machine_type = "virtual-machine";  ///< of instances and images
inline bool is_machine(const instance& i) { return i.type == machine_type; }

/// What an instance was at one moment. Its files were on the disk of the owner before the row was
/// made: containers/iN/snapshots/UUID.
struct instance_snapshot {
  static constexpr table where = table::instance_snapshot;
  record_head head;
  project_id home;  ///< of the instance
  std::string name;
  std::string uuid;
  std::uint64_t expires_ms = 0;  ///< 0: never
  instance was;                  ///< without its head
  std::string expires_as{};      ///< that time as somebody has written it, if it says more
  /// The ids of the custom volumes that the devices in `was` named when the record was created.
  std::vector<std::uint64_t> volumes{};
  bool operator==(const instance_snapshot&) const = default;
};
#define FIELDS_instance_snapshot(F)                                                   \
  F(home, Home), F(name, Name), F(uuid, Uuid), F(expires_ms, ExpiresMs), F(was, Was), \
      F(expires_as, ExpiresAs, fourth, 1), F(volumes, Volumes, seventh, 2)

/// A tarball of an instance, on the disk of its owner: backups/instances/UUID of the instance/UUID.
struct backup {
  static constexpr table where = table::backup;
  record_head head;
  project_id home;  ///< of the instance
  std::string name;
  std::string uuid;
  std::uint64_t expires_ms = 0;  ///< 0: never
  bool instance_only = false;    ///< without snapshots
  member_id stored_on{};         ///< has the file since the instance has moved; none: the owner
  bool operator==(const backup&) const = default;
};
#define FIELDS_backup(F)                                                 \
  F(home, Home), F(name, Name), F(uuid, Uuid), F(expires_ms, ExpiresMs), \
      F(instance_only, InstanceOnly), F(stored_on, StoredOn, sixth, 1)

/// A custom volume: one member has it, in one of its pools. Names are unique there.
struct volume {
  static constexpr table where = table::volume;
  record_head head;
  std::string name;
  std::string uuid;  ///< its folder in the pool, custom/UUID; another after a restore
  object_id pool;
  member_id owner;
  std::string description;
  string_map config;
  /// "block" or "iso": it is a disk, the file `disk` in its folder. Empty: it is the folder.
  std::string content{};
  /// The instance that may overwrite and delete the volume: see actors/state/volume_owners.hpp.
  object_id depends_on{};
  bool operator==(const volume&) const = default;
};
#define FIELDS_volume(F)                                                                     \
  F(name, Name), F(uuid, Uuid), F(pool, Pool), F(owner, Owner), F(description, Description), \
      F(config, Config), F(content, Content, fourth, 1), F(depends_on, DependsOn, seventh, 2)

struct volume_snapshot {
  static constexpr table where = table::volume_snapshot;
  record_head head;
  project_id home;  ///< of the volume
  std::string name;
  std::string uuid;              ///< its folder in the pool, custom/UUID
  std::uint64_t expires_ms = 0;  ///< 0: never
  std::string description;
  string_map config;
  std::string expires_as{};  ///< as of instances
  bool operator==(const volume_snapshot&) const = default;
};
#define FIELDS_volume_snapshot(F)                                        \
  F(home, Home), F(name, Name), F(uuid, Uuid), F(expires_ms, ExpiresMs), \
      F(description, Description), F(config, Config), F(expires_as, ExpiresAs, fourth, 1)

/// Window of request ids already applied for one member. head.id is the member id.
struct proposer {
  static constexpr table where = table::proposer;
  record_head head;
  incarnation current;
  std::uint64_t low = 0;   ///< a sequence number at or below is refused, never applied again
  std::uint64_t high = 0;  ///< highest seen
  bool operator==(const proposer&) const = default;
};
#define FIELDS_proposer(F) F(current, Current), F(low, Low), F(high, High)

/// What one command did: the same on every member.
struct outcome {
  bool done = false;
  failure why;         ///< if not done
  object_id id;        ///< object made or changed
  std::string detail;  ///< for the asker, e.g. the secret hash's token uuid
  bool operator==(const outcome&) const = default;
};

/// Outcome kept for a request id. Key: project = member id, id = its place in the ring of the last
/// `log_rules::seen_requests_kept` sequence numbers.
struct seen_request {
  static constexpr table where = table::seen_request;
  record_head head;
  std::uint64_t sequence = 0;
  outcome result;
  bool operator==(const seen_request&) const = default;
};
#define FIELDS_seen_request(F) F(sequence, Sequence), F(result, Result)

/// A lifecycle event, made by apply. head.id is where it lies (`place_of_event`), head.created its
/// entry.
struct event {
  static constexpr table where = table::event;
  record_head head;
  std::uint64_t number = 0;
  std::string action;  ///< e.g. instance-created
  std::string source;  ///< URL path
  std::string name;
  std::string project;  ///< name; empty if the object knows no project
  string_map context;
  requestor who;
  member_id by;                    ///< member that was asked; none if the cluster did it by itself
  std::uint64_t behind_bytes = 0;  ///< of all events before it: counters.event_bytes
  project_id share{};              ///< the project whose `event_share` it counts against
  bool operator==(const event&) const = default;
};
#define FIELDS_event(F)                                                                        \
  F(number, Number), F(action, Action), F(source, Source), F(name, Name), F(project, Project), \
      F(context, Context), F(who, Who), F(by, By), F(behind_bytes, BehindBytes, second, 1),    \
      F(share, Share, sixth, 2)

/// How much of the event history a project uses. head.id is the project's id. Its reserved events,
/// those older than counters.first_event, have that id as their head.project.
struct event_share {
  static constexpr table where = table::event_share;
  record_head head;
  std::uint64_t bytes = 0;           ///< of all its kept events
  std::uint64_t reserved_bytes = 0;  ///< of its reserved events
  std::uint64_t complete_after = 0;  ///< all its events with a higher number are kept
  bool operator==(const event_share&) const = default;
};
#define FIELDS_event_share(F) \
  F(bytes, Bytes), F(reserved_bytes, ReservedBytes), F(complete_after, CompleteAfter)

/// How a member stands, as the leader last found it. head.id is the member id. A row of its own: it
/// changes without anybody having edited the member.
struct member_standing {
  static constexpr table where = table::member_standing;
  record_head head;
  bool is_offline = false;
  std::uint64_t silent_since_ms = 0;  ///< if offline: when it was last heard, ms since the epoch
  std::string role;                   ///< leader, voter, stand-by or spare
  std::string role_reason;            ///< why it has this role
  std::uint64_t role_since_ms = 0;
  std::uint32_t level = 0;   ///< of its build, as it has told; 0: it has not
  bool is_left_out = false;  ///< the cluster was recovered without the member
  bool is_dead = false;      ///< an operator has confirmed in that recovery that the server is off
  bool operator==(const member_standing&) const = default;
};
#define FIELDS_member_standing(F)                                                 \
  F(is_offline, IsOffline), F(silent_since_ms, SilentSinceMs), F(role, Role),     \
      F(role_reason, RoleReason), F(role_since_ms, RoleSinceMs), F(level, Level), \
      F(is_left_out, IsLeftOut, seventh, 1), F(is_dead, IsDead, seventh, 2)

/// Members carry the names of their groups. An old log has no row for "default".
struct cluster_group {
  static constexpr table where = table::cluster_group;
  record_head head;
  std::string name;
  std::string description;
  string_map config;
  bool operator==(const cluster_group&) const = default;
};
#define FIELDS_cluster_group(F) F(name, Name), F(description, Description), F(config, Config)

/// A member that was. head.id is its member id; it is told when it comes back. The last
/// `log_rules::removed_kept` are kept.
struct removed_member {
  static constexpr table where = table::removed_member;
  record_head head;
  std::string fingerprint;
  std::string name;
  std::string address;
  bool forced = false;  ///< it may hold instances: nothing of it is cleared without a word
  std::string by;       ///< who asked
  [[nodiscard]] member_id id() const { return {head.id.value}; }
  bool operator==(const removed_member&) const = default;
};
#define FIELDS_removed_member(F) \
  F(fingerprint, Fingerprint), F(name, Name), F(address, Address), F(forced, Forced), F(by, By)

enum class severity : std::uint8_t { low, moderate, high, last = high };
enum class warning_status : std::uint8_t { fresh, acknowledged, resolved, last = resolved };

/// What operators should know; one row a type, member and object.
struct warning {
  static constexpr table where = table::warning;
  record_head head;  ///< created: first seen
  std::string uuid;
  std::string type;
  member_id location;
  row_key about;  ///< counters: no object
  std::string message;
  severity weight = severity::low;
  warning_status status = warning_status::fresh;
  std::uint64_t count = 1;
  std::uint64_t last_seen_ms = 0;
  bool needs_operator = false;    ///< the object's project cannot remove the cause by itself
  std::uint64_t reopened_ms = 0;  ///< when the warning was last raised after its resolution
  bool operator==(const warning&) const = default;
};
#define FIELDS_warning(F)                                                                    \
  F(uuid, Uuid), F(type, Type), F(location, Location), F(about, About), F(message, Message), \
      F(weight, Weight), F(status, Status), F(count, Count), F(last_seen_ms, LastSeenMs),    \
      F(needs_operator, NeedsOperator, seventh, 1), F(reopened_ms, ReopenedMs, seventh, 2)

/// A pool or network is deleted, and this member has not said yet that its part is gone.
struct leftover {
  static constexpr table where = table::leftover;
  record_head head;
  row_key of;
  std::string of_name;
  member_id on;
  std::string reason;  ///< why it could not be removed, if it was tried
  bool operator==(const leftover&) const = default;
};
#define FIELDS_leftover(F) F(of, Of), F(of_name, OfName), F(on, On), F(reason, Reason)

/// What records have inside.
#define OWN_PARTS(P) \
  P(row_key)         \
  P(member_key) P(part) P(spread) P(image_origin) P(image_follower) P(deleted_image) P(requestor)
#define ALL_PARTS(P) \
  OWN_PARTS(P)       \
  NETWORK_PARTS(P) P(evacuation_step) P(host_device) P(host_cpu) P(scoped_role) P(maintenance_turn)
/// All records, in the order of `table`: name, name in records.capnp, first format that has it.
#define ALL_RECORDS(R)                                \
  R(counters, Counters, first)                        \
  R(cluster, Cluster, first)                          \
  R(server_config, ServerConfig, first)               \
  R(member, Member, first)                            \
  R(certificate, Certificate, first)                  \
  R(token, Token, first)                              \
  R(project, Project, first)                          \
  R(profile, Profile, first)                          \
  R(storage_pool, StoragePool, first)                 \
  R(network, Network, first)                          \
  R(image, Image, first)                              \
  R(image_alias, ImageAlias, first)                   \
  R(instance, Instance, first)                        \
  R(proposer, Proposer, first)                        \
  R(seen_request, SeenRequest, first)                 \
  R(event, Event, first)                              \
  R(member_standing, MemberStanding, first)           \
  R(cluster_group, ClusterGroup, first)               \
  R(removed_member, RemovedMember, first)             \
  R(warning, Warning, first)                          \
  R(leftover, Leftover, first)                        \
  R(instance_snapshot, InstanceSnapshot, second)      \
  R(backup, Backup, second)                           \
  R(volume, Volume, second)                           \
  R(volume_snapshot, VolumeSnapshot, second)          \
  R(network_acl, NetworkAcl, fourth)                  \
  R(address_set, AddressSet, fourth)                  \
  R(network_lease, NetworkLease, fourth)              \
  R(network_forward, NetworkForward, fourth)          \
  R(load_balancer, LoadBalancer, fourth)              \
  R(network_zone, NetworkZone, fourth)                \
  R(zone_record, ZoneRecord, fourth)                  \
  R(vault, Vault, fifth)                              \
  R(vault_note, VaultNote, fifth)                     \
  R(host_report, HostReport, sixth)                   \
  R(event_share, EventShare, sixth)                   \
  R(evacuation_plan, EvacuationPlan, sixth)           \
  R(application_revision, ApplicationRevision, sixth) \
  R(network_peer, NetworkPeer, sixth)                 \
  R(device_report, DeviceReport, sixth)               \
  R(access_grant, AccessGrant, sixth)                 \
  R(oidc_provider, OidcProvider, sixth)               \
  R(acme_state, AcmeState, sixth)                     \
  R(open_problem, OpenProblem, sixth)                 \
  R(delivery_cursor, DeliveryCursor, sixth)           \
  R(drill_result, DrillResult, sixth)                 \
  R(maintenance_plan, MaintenancePlan, sixth)         \
  R(volume_replica, VolumeReplica, seventh)           \
  R(file_position, FilePosition, seventh)             \
  R(pending_failover, PendingFailover, seventh)
using object = one_of_many<void ALL_RECORDS(AS_TYPE)>;
using row_ptr = std::shared_ptr<const object>;  ///< a row that many share; null: there is none

/// The name an object is found by inside its project; empty if it is found by id only.
std::string_view name_of(const object& row);
record_head& head_of(object& row);
const record_head& head_of(const object& row);
table table_of(const object& row);
row_key key_of(const object& row);
/// What a snapshot or backup is of; else no id.
row_key parent_of(const object& row);
/// Whether rows of this table have a name that is unique within their project.
bool is_named(table t);

}  // namespace muster
