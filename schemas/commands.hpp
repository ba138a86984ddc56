#pragma once
#include "schemas/records.hpp"

/// What members ask the replicated state to do. schemas/commands.capnp is its form in the log.
namespace muster {

/// Made once for each write by the member that was asked; the log applies each at most once.
struct request_id {
  member_id member;
  incarnation started;
  std::uint64_t sequence = 0;
  auto operator<=>(const request_id&) const = default;
};

/// First command of a log: the cluster row, member 1, and the default objects.
struct bootstrap {
  std::string uuid;
  std::uint64_t epoch_random = 0;
  member first;  ///< name, address, certificate, fingerprint, architecture
  bool enabled = false;
  std::string cluster_certificate;
  std::uint32_t level = 1;  ///< of its build
  bool operator==(const bootstrap&) const = default;
};
#define FIELDS_bootstrap(F)                                                          \
  F(uuid, Uuid), F(epoch_random, EpochRandom), F(first, First), F(enabled, Enabled), \
      F(cluster_certificate, ClusterCertificate), F(level, Level)
/// Standalone → cluster of one. Renames member 1.
struct enable_cluster {
  std::string name;
  std::string address;
  std::string cluster_certificate;
  bool operator==(const enable_cluster&) const = default;
};
#define FIELDS_enable_cluster(F) \
  F(name, Name), F(address, Address), F(cluster_certificate, Certificate)
/// New row; its id is given out by apply. Refused if the name is taken.
struct create_object {
  object value;
  bool operator==(const create_object&) const = default;
};
#define FIELDS_create_object(F) F(value, CreateObject)
/// Replaces what users may change in the row with head.id. `expected` none: whatever is there.
struct replace_object {
  object value;
  log_index expected;
  bool operator==(const replace_object&) const = default;
};
#define FIELDS_replace_object(F) F(value, Value), F(expected, Expected)
struct erase_object {
  row_key key;
  log_index expected;
  bool operator==(const erase_object&) const = default;
};
#define FIELDS_erase_object(F) F(key, Key), F(expected, Expected)
struct rename_object {
  row_key key;
  std::string name;
  bool operator==(const rename_object&) const = default;
};
#define FIELDS_rename_object(F) F(key, Key), F(name, Name)
/// Sets server keys; an empty value unsets. `expected` as in replace_object.
struct set_config {
  string_map changes;
  log_index expected;
  member_id own_of{};  ///< whose own keys `own_changes` are
  string_map own_changes{};
  bool operator==(const set_config&) const = default;
};
#define FIELDS_set_config(F) \
  F(changes, Changes), F(expected, Expected), F(own_of, OwnOf), F(own_changes, OwnChanges)
/// Binds a join token to one certificate until the join commits or it expires. Repeatable by the
/// same one.
struct claim_token {
  std::string secret_hash;
  std::string fingerprint;
  bool operator==(const claim_token&) const = default;
};
#define FIELDS_claim_token(F) F(secret_hash, SecretHash), F(fingerprint, Fingerprint)
/// Trust token → certificate; both in one entry.
struct redeem_token {
  std::string secret_hash;
  certificate value;
  bool operator==(const redeem_token&) const = default;
};
#define FIELDS_redeem_token(F) F(secret_hash, SecretHash), F(value, Value)
/// The one command of a join. Uses up the token; repeated by the same certificate it answers the
/// same id.
struct join_member {
  std::string secret_hash;
  member value;
  std::vector<member_key> config{};  ///< of its parts of pools and networks
  bool operator==(const join_member&) const = default;
};
#define FIELDS_join_member(F) F(secret_hash, SecretHash), F(value, Value), F(config, Config)
/// Raises the generation, so that the old owner's reports and containers stop counting.
struct move_instance {
  row_key key;
  member_id owner;
  /// Of a lost member, to be made anew: holds only for this generation, while its owner is out of
  /// service and it is wanted running. 0: whatever is there.
  std::uint64_t lost_generation = 0;
  bool operator==(const move_instance&) const = default;
};
#define FIELDS_move_instance(F) F(key, Key), F(owner, Owner), F(lost_generation, LostGeneration)
/// The same, when its files are with the new owner already, as they are now: `expected` is the
/// record's `modified`, so that nobody has changed or started it since. It is being created there
/// until the new owner reports.
struct carry_instance {
  row_key key;
  member_id owner;
  log_index expected;
  /// Custom volumes that go along with it, and their snapshots: their folders, by uuid, and what
  /// each is called there.
  string_map volumes{};
  bool operator==(const carry_instance&) const = default;
};
#define FIELDS_carry_instance(F) \
  F(key, Carried), F(owner, To), F(expected, UnchangedSince), F(volumes, Volumes, fourth, 1)
/// Leader: these members are to have replicas of it, and no others.
struct place_replicas {
  row_key key;
  std::uint64_t generation = 0;
  std::vector<member_id> holders;
  bool operator==(const place_replicas&) const = default;
};
#define FIELDS_place_replicas(F) F(key, Replicated), F(generation, Generation), F(holders, Holders)
/// Its owner: a holder has a whole replica of the files that it has now.
struct seed_replica {
  row_key key;
  std::uint64_t generation = 0;
  std::string tree;
  member_id on;
  std::vector<std::uint64_t> volumes{};  ///< the ids of the custom volumes in that replica
  bool operator==(const seed_replica&) const = default;
};
#define FIELDS_seed_replica(F)                                             \
  F(key, Seeded), F(generation, Generation), F(tree, Tree), F(on, Holder), \
      F(volumes, Volumes, seventh, 1)
/// Its member is lost, and it goes on from the replica of `owner`, which lies there as if it had
/// been carried. Holds only for this generation, while its owner is out of service and it is wanted
/// running.
struct heal_instance {
  row_key key;
  member_id owner;
  std::uint64_t lost_generation = 0;
  std::uint64_t lost_ms = 0;  ///< how old the replica was when its member was heard last
  string_map volumes{};       ///< as in carry_instance; all that it has
  /// An operator has asked for this promotion: the instance may be stopped, and volumes that the
  /// replica lacks are detached. Only then do the next two fields count.
  bool is_requested = false;
  power wanted = power::stopped;
  std::string tree{};  ///< of the replica, which may be older than a snapshot restore
  /// The replica has an earlier root disk than the instance: `tree`, based on `image` unless that
  /// is empty. Without a request, only an application's replica continues from such a root disk.
  bool has_earlier_root = false;
  std::string image{};
  std::string claim{};  ///< if set, the instance's `promotion_claim_key` must have this value
  bool operator==(const heal_instance&) const = default;
};
#define FIELDS_heal_instance(F)                                                         \
  F(key, Healed), F(owner, To), F(lost_generation, LostGeneration), F(lost_ms, LostMs), \
      F(volumes, Volumes, fourth, 1), F(is_requested, IsRequested, sixth, 2),           \
      F(wanted, Wanted, sixth, 3), F(tree, Tree, sixth, 4),                             \
      F(has_earlier_root, HasEarlierRoot, seventh, 5), F(image, Image, seventh, 6),     \
      F(claim, Claim, seventh, 7)
/// An instance or volume becomes `value`, whose files are on the disk of its owner: in another
/// project or pool, from another image, or as another one is. It is still as it was when that was
/// begun: `expected` is the record's `modified`. An instance keeps its owner; if its generation is
/// the next one, it is being created there until the owner reports.
struct remake_object {
  row_key key;  ///< without an id: it is new, with all that is kept of it
  log_index expected;
  object value;
  bool replaces_kept = false;
  std::vector<object> kept{};  ///< its snapshots from then on; those with an id are changed
  /// For a new object: a record without files that the same log entry deletes, if that record is
  /// unchanged since `expected`.
  row_key replaces{};
  bool operator==(const remake_object&) const = default;
};
#define FIELDS_remake_object(F)                                                                 \
  F(key, Remade), F(expected, UnchangedSince), F(value, Value), F(replaces_kept, ReplacesKept), \
      F(kept, Kept), F(replaces, Replaces, seventh, 1)
/// A member is taken out of service, or comes back. Refused if it is not `from` any more.
struct turn_member {
  member_id who;
  member_state from = member_state::created;
  member_state to = member_state::created;
  bool operator==(const turn_member&) const = default;
};
#define FIELDS_turn_member(F) F(who, Turned), F(from, Was), F(to, Becomes)
struct want_instance {
  row_key key;
  power wanted = power::stopped;
  std::string action;  ///< start, stop, restart, freeze, unfreeze: for the lifecycle event
  power resume = power::stopped;  ///< of a temporary stop: see instance::resume
  string_map config{};            ///< keys that are set together with the power state
  bool operator==(const want_instance&) const = default;
};
#define FIELDS_want_instance(F)                                                   \
  F(key, Key), F(wanted, Wanted), F(action, Action), F(resume, Resume, sixth, 1), \
      F(config, Config, seventh, 2)
/// What the owner saw. An older generation is dropped.
struct report_instance {
  row_key key;
  std::uint64_t generation = 0;
  instance_status status = instance_status::stopped;
  std::string action;  ///< lifecycle event to make, without "instance-"; empty: none
  bool operator==(const report_instance&) const = default;
};
#define FIELDS_report_instance(F) \
  F(key, Key), F(generation, Generation), F(status, Status), F(action, Action)
/// It is again what the snapshot says, with the files in `tree`, which are on the owner's disk.
struct restore_instance {
  row_key key;
  std::uint64_t generation = 0;
  object_id from;
  std::string tree;
  std::string replaces{};  ///< the folder that it had; with another one it is refused
  bool operator==(const restore_instance&) const = default;
};
#define FIELDS_restore_instance(F) \
  F(key, Restored), F(generation, Generation), F(from, From), F(tree, Tree), F(replaces, Replaces)
struct locate_image {
  row_key key;
  member_id where;
  bool present = true;
  std::uint64_t unpacked_bytes = 0;  ///< if set, only this size is recorded
  bool operator==(const locate_image&) const = default;
};
#define FIELDS_locate_image(F) \
  F(key, Key), F(where, Member), F(present, Present), F(unpacked_bytes, UnpackedBytes, seventh, 1)
/// Drops what is over by the entry's stamp: tokens, and from the second format on events. Proposed
/// by the leader.
struct drop_outdated {
  bool operator==(const drop_outdated&) const = default;
};

/// Makes a lifecycle event: the state of a member has turned out to be wrong, or is right again.
struct note_member {
  member_id about;
  bool condemned = true;
  bool operator==(const note_member&) const = default;
};
#define FIELDS_note_member(F) F(about, About), F(condemned, Condemned)

/// Leader: who has gone offline, or is back.
struct note_health {
  struct change {
    member_id about;
    bool is_offline = false;
    std::uint64_t silent_since_ms = 0;  ///< as in member_standing
    std::uint32_t level = 0;            ///< of its build; 0: not known
    bool operator==(const change&) const = default;
  };
  std::vector<change> changes;
  bool operator==(const note_health&) const = default;
};
#define FIELDS_health_change(F) \
  F(about, About), F(is_offline, IsOffline), F(silent_since_ms, SilentSinceMs), F(level, Level)
#define FIELDS_note_health(F) F(changes, NoteHealth)
/// Leader: which roles the members have now, and why.
struct note_roles {
  struct change {
    member_id about;
    std::string role;  ///< as in member_standing
    std::string reason;
    bool operator==(const change&) const = default;
  };
  std::vector<change> changes;
  bool operator==(const note_roles&) const = default;
};
#define FIELDS_role_change(F) F(about, About), F(role, Role), F(reason, Reason)
#define FIELDS_note_roles(F) F(changes, NoteRoles)
/// A new cluster group, or what users may change of one.
struct put_group {
  cluster_group value;
  bool is_new = false;
  bool sets_members = false;  ///< else they stay as they are
  /// Names. A member that belongs to no other group stays in this one.
  std::vector<std::string> members;
  log_index expected;
  bool operator==(const put_group&) const = default;
};
#define FIELDS_put_group(F)                                                             \
  F(value, Value), F(is_new, IsNew), F(sets_members, SetsMembers), F(members, Members), \
      F(expected, Expected)
/// Takes a member out of the cluster. Without force it must hold nothing; with it, what is only
/// there is gone.
struct remove_member {
  member_id who;
  bool force = false;
  bool operator==(const remove_member&) const = default;
};
#define FIELDS_remove_member(F) F(who, Who), F(force, Force)
/// A member is found at another address.
struct relocate_member {
  member_id who;
  std::string address;
  bool operator==(const relocate_member&) const = default;
};
#define FIELDS_relocate_member(F) F(who, Who), F(address, Address)
/// What clients are shown from now on. The key is nowhere in the log: members hold it before.
struct set_cluster_certificate {
  std::string certificate;
  std::string fingerprint;
  string_map sealed;   ///< of every token: its secret under the new key, by operation id
  log_index expected;  ///< of the cluster row
  bool operator==(const set_cluster_certificate&) const = default;
};
#define FIELDS_set_cluster_certificate(F) \
  F(certificate, Certificate), F(fingerprint, Fingerprint), F(sealed, Sealed), F(expected, Expected)
/// What a member has done about a pool or network, or about a leftover of one (created: it is
/// gone). A report on an older version than the one before is dropped.
struct report_part {
  row_key key;
  member_id on;
  std::uint64_t version = 0;
  part_state state = part_state::created;
  std::string reason;
  string_map config;  ///< keys the member has chosen itself
  bool operator==(const report_part&) const = default;
};
#define FIELDS_report_part(F)                                                          \
  F(key, Key), F(on, Member), F(version, Version), F(state, State), F(reason, Reason), \
      F(config, Config)
/// New, or seen once more.
struct raise_warning {
  std::string type;
  member_id location;
  row_key about;
  std::string message;
  severity weight = severity::low;
  bool needs_operator = false;  ///< see `warning`
  bool operator==(const raise_warning&) const = default;
};
#define FIELDS_raise_warning(F)                                                                  \
  F(type, Type), F(location, Location), F(about, About), F(message, Message), F(weight, Weight), \
      F(needs_operator, NeedsOperator, seventh, 1)
struct settle_warning {
  std::string type;
  member_id location;
  row_key about;
  bool operator==(const settle_warning&) const = default;
};
#define FIELDS_settle_warning(F) F(type, Type), F(location, Location), F(about, About)

/// Leader: every member that counts has told a build of this level or more. A member of a lower one
/// applies nothing behind this.
struct raise_level {
  std::uint32_t level = 1;
  bool operator==(const raise_level&) const = default;
};
#define FIELDS_raise_level(F) F(level, RaiseLevel)
/// First command of a new epoch, made offline by `muster recover`: the log goes on with this member
/// as its only voter.
struct recover_cluster {
  std::uint64_t epoch_counter = 1;
  std::uint64_t epoch_random = 0;
  member_id survivor;
  std::vector<member_id> dead;  ///< said to be dead for certain: their containers do not count
  bool operator==(const recover_cluster&) const = default;
};
#define FIELDS_recover_cluster(F) \
  F(epoch_counter, EpochCounter), F(epoch_random, EpochRandom), F(survivor, Survivor), F(dead, Dead)

/// The interfaces of an instance get addresses of their networks, which they keep. Those that it
/// has no more are free.
struct lease_addresses {
  row_key key;
  bool operator==(const lease_addresses&) const = default;
};
#define FIELDS_lease_addresses(F) F(key, Holder)

/// Leader: a `vault_note`, in place of the one of its name.
struct note_vault {
  object value;
  bool operator==(const note_vault&) const = default;
};
#define FIELDS_note_vault(F) F(value, NoteVault)

/// A member replaces its `host_report` or its `device_report`.
struct report_host {
  object value;
  bool operator==(const report_host&) const = default;
};
#define FIELDS_report_host(F) F(value, ReportHost)

/// Stores the `evacuation_plan` of a member, and takes the member out of service if it is not yet.
struct plan_evacuation {
  object value;
  bool operator==(const plan_evacuation&) const = default;
};
#define FIELDS_plan_evacuation(F) F(value, PlanEvacuation)

/// Leader: stores the next `application_revision`, or the progress of the latest one.
struct record_revision {
  object value;
  bool operator==(const record_revision&) const = default;
};
#define FIELDS_record_revision(F) F(value, RecordRevision)

/// Leader: makes a member the gateway of an uplink network.
struct assign_gateway {
  object_id uplink;
  std::uint64_t term = 0;  ///< the `gateway_term` on which the decision is based
  member_id gateway;       ///< unset if no member can be the gateway, or none is needed
  bool operator==(const assign_gateway&) const = default;
};
#define FIELDS_assign_gateway(F) F(uplink, Uplink), F(term, Term), F(gateway, Gateway)

/// The owner of a VM reserves the host devices that the VM's configuration selects.
struct claim_devices {
  row_key key;
  std::uint64_t generation = 0;
  bool is_running = false;  ///< the VM keeps its PCI devices, and only its USB devices can change
  bool operator==(const claim_devices&) const = default;
};
#define FIELDS_claim_devices(F) \
  F(key, Claimant), F(generation, Generation), F(is_running, IsRunning)

/// Sets the role of a subject in one scope. The role `none` revokes the subject's role.
struct set_role {
  std::string subject;  ///< as in `access_grant::name`
  project_id scope;
  access_role role = access_role::none;
  bool operator==(const set_role&) const = default;
};
#define FIELDS_set_role(F) F(subject, Subject), F(scope, Scope), F(role, Role)

/// Adds the `event`s of requests that have changed no record to the history.
struct record_events {
  std::vector<object> events;
  bool operator==(const record_events&) const = default;
};
#define FIELDS_record_events(F) F(events, Events)

/// Stores the `oidc_provider`, the `acme_state`, the `maintenance_plan`, a `pending_failover` or a
/// `delivery_cursor`, unless the stored record has changed since `head.modified`. A `drill_result`
/// always replaces the stored one.
struct store_progress {
  object value;
  bool operator==(const store_progress&) const = default;
};
#define FIELDS_store_progress(F) F(value, StoreProgress)

/// Leader: announces an `open_problem`, or its resolution if the record has an id.
struct announce_problem {
  object value;
  std::string text;
  bool operator==(const announce_problem&) const = default;
};
#define FIELDS_announce_problem(F) F(value, Problem), F(text, Text)

/// Records the age of a `volume_replica`, or deletes that record.
struct note_volume_replica {
  object_id of;
  member_id on;
  std::uint64_t kept_ms = 0;
  bool is_dropped = false;
  bool operator==(const note_volume_replica&) const = default;
};
#define FIELDS_note_volume_replica(F) \
  F(of, Volume), F(on, Holder), F(kept_ms, KeptMs), F(is_dropped, IsDropped)

/// Makes the replica on the member `owner` the custom volume, after the volume's member was lost.
struct promote_volume {
  row_key key;
  log_index expected;
  member_id owner;
  object_id pool;
  /// The new uuids of the volume and its snapshots, by old uuid. Other snapshots are deleted.
  string_map uuids;
  bool operator==(const promote_volume&) const = default;
};
#define FIELDS_promote_volume(F) \
  F(key, Promoted), F(expected, UnchangedSince), F(owner, To), F(pool, Pool), F(uuids, Uuids)

/// The owner of an instance or volume records how far its files have advanced, or their fault.
struct record_position {
  row_key key;
  std::string lineage;
  std::uint64_t position = 0;  ///< 0 keeps the stored position
  log_index version{};
  file_fault fault = file_fault::none;
  std::string message{};          ///< if not empty, the text of a warning
  bool has_lost_records = false;  ///< the files know log entries that the cluster has lost
  bool operator==(const record_position&) const = default;
};
#define FIELDS_record_position(F)                                                      \
  F(key, Positioned), F(lineage, Lineage), F(position, Position), F(version, Version), \
      F(fault, Fault), F(message, Message), F(has_lost_records, HasLostRecords)

/// The owner of an instance records whether a replica has a sync that the owner's files lack.
struct note_newer_replica {
  row_key key;
  std::string lineage;
  member_id on;
  bool has_diverged = false;
  std::string message{};  ///< the text of the warning; empty if the replica is not newer
  bool operator==(const note_newer_replica&) const = default;
};
#define FIELDS_note_newer_replica(F)                                                    \
  F(key, Replicated), F(lineage, Lineage), F(on, Holder), F(has_diverged, HasDiverged), \
      F(message, Message)

/// Makes the record of a held instance or volume describe the files that a member has.
struct accept_files {
  object value;  ///< the record, with the owner, the files and the settings to continue from
  log_index expected;
  std::vector<object> kept;  ///< all snapshots from then on
  std::uint64_t position = 0;
  bool operator==(const accept_files&) const = default;
};
#define FIELDS_accept_files(F) \
  F(value, Accepted), F(expected, UnchangedSince), F(kept, Kept), F(position, Position)

/// Records a replica of an instance or volume that the member `on` has on its disk. An object that
/// has no files or no record any more awaits the promotion of that replica afterwards.
struct adopt_replica {
  object value;  ///< the object's last known record
  member_id on;
  std::vector<object> kept;   ///< its snapshots, and an instance's volumes with their snapshots
  std::uint64_t kept_ms = 0;  ///< for a volume: see `volume_replica`
  bool operator==(const adopt_replica&) const = default;
};
#define FIELDS_adopt_replica(F) F(value, Adopted), F(on, Holder), F(kept, Kept), F(kept_ms, KeptMs)

/// All commands, in the order of commands.capnp: name, name there, first format that has it. V: its
/// one field stands there in place of a group; N: it has none.
#define ALL_COMMANDS(C, V, N)                              \
  C(bootstrap, Bootstrap, first)                           \
  C(enable_cluster, EnableCluster, first)                  \
  V(create_object, CreateObject, first)                    \
  C(replace_object, ReplaceObject, first)                  \
  C(erase_object, EraseObject, first)                      \
  C(rename_object, RenameObject, first)                    \
  C(set_config, SetConfig, first)                          \
  C(claim_token, ClaimToken, first)                        \
  C(redeem_token, RedeemToken, first)                      \
  C(join_member, JoinMember, first)                        \
  C(move_instance, MoveInstance, first)                    \
  C(want_instance, WantInstance, first)                    \
  C(report_instance, ReportInstance, first)                \
  C(locate_image, LocateImage, first)                      \
  N(drop_outdated, DropOutdated, first)                    \
  C(note_member, NoteMember, first)                        \
  V(note_health, NoteHealth, first)                        \
  V(note_roles, NoteRoles, first)                          \
  C(put_group, PutGroup, first)                            \
  C(remove_member, RemoveMember, first)                    \
  C(relocate_member, RelocateMember, first)                \
  C(set_cluster_certificate, SetClusterCertificate, first) \
  C(report_part, ReportPart, first)                        \
  C(raise_warning, RaiseWarning, first)                    \
  C(settle_warning, SettleWarning, first)                  \
  C(recover_cluster, RecoverCluster, first)                \
  V(raise_level, RaiseLevel, first)                        \
  C(restore_instance, RestoreInstance, second)             \
  C(carry_instance, CarryInstance, second)                 \
  C(turn_member, TurnMember, second)                       \
  C(remake_object, RemakeObject, second)                   \
  C(place_replicas, PlaceReplicas, fourth)                 \
  C(seed_replica, SeedReplica, fourth)                     \
  C(heal_instance, HealInstance, fourth)                   \
  C(lease_addresses, LeaseAddresses, fourth)               \
  V(note_vault, NoteVault, fifth)                          \
  V(report_host, ReportHost, sixth)                        \
  V(plan_evacuation, PlanEvacuation, sixth)                \
  V(record_revision, RecordRevision, sixth)                \
  C(assign_gateway, AssignGateway, sixth)                  \
  C(claim_devices, ClaimDevices, sixth)                    \
  C(set_role, SetRole, sixth)                              \
  C(record_events, RecordEvents, sixth)                    \
  V(store_progress, StoreProgress, sixth)                  \
  C(announce_problem, AnnounceProblem, sixth)              \
  C(note_volume_replica, NoteVolumeReplica, seventh)       \
  C(promote_volume, PromoteVolume, seventh)                \
  C(record_position, RecordPosition, seventh)              \
  C(note_newer_replica, NoteNewerReplica, seventh)         \
  C(accept_files, AcceptFiles, seventh)                    \
  C(adopt_replica, AdoptReplica, seventh)
using command_body = one_of_many<void ALL_COMMANDS(AS_TYPE, AS_TYPE, AS_TYPE)>;

struct command {
  request_id id;
  requestor who;
  std::string trace;  ///< request id of the HTTP request; goes into log lines
  command_body body;
  bool operator==(const command&) const = default;
};

}  // namespace muster
