#pragma once
#include "actors/replicas/calls.hpp"
#include "actors/rpc/call.hpp"
#include "schemas/box/container.hpp"

namespace muster::workflows {
struct member_load;
}

/// The calls by which workflows run a step on another member.
namespace muster::workflows::calls {

enum class live_move_step : unsigned char {
  begin,
  keep_alive,
  resume,
  abort,
  last = abort,
};

/// Replies once the member has applied all entries that were committed when the call arrived.
struct catch_up {};
/// For the leader: replies once all online members have applied the entry.
struct await_applied {
  log_index index{};
};
/// For the leader: replies once the members' roles are stable.
struct await_roles {
  log_index index{};
};
/// Replies once the member's networks match the cluster state; with false if that has timed out.
struct reconcile_networks {
  using reply = rpc::flag;
  project_id project{};  ///< unset for all networks
  bool with_zones = false;
};
struct report_load {
  using reply = member_load;
  bool with_movable = false;
};
struct vm_support {
  bool runs_vms = false;
  bool has_kvm = false;
  std::string why{};                 ///< why VMs or KVM are unavailable
  bool lacks_personalities = false;  ///< the kernel or processor cannot run 32-bit programs
};
struct report_vm_support {
  using reply = vm_support;
};
struct replica_fact {
  object_id of{};
  replicas::calls::replica_description replica{};
};
struct obstacle_fact {
  object_id of{};
  std::string why{};
};
struct memory_fact {
  object_id of{};
  std::uint64_t bytes = 0;  ///< without the page cache
};
struct host_facts {
  bool has_kvm = false;
  std::uint64_t memory_total = 0;
  std::uint64_t memory_free = 0;
  std::uint64_t silent_ms = 0;  ///< see `about_member` of the request
  std::vector<replica_fact> replicas{};
  std::vector<obstacle_fact> obstacles{};
  std::vector<obstacle_fact> caveats{};  ///< the instance would start, but not work completely
  std::vector<memory_fact> memory_used{};
  /// How long ago the previous run of the member's daemon ended, at the least; 0 if that is
  /// unknown.
  std::uint64_t since_previous_run_ms = 0;
};
/// Asks for the facts that failover verdicts and evacuation plans need.
struct report_facts {
  using reply = host_facts;
  std::vector<object_id> replicas{};  ///< instances whose replicas the member is to describe
  std::vector<object_id>
      starts{};  ///< instances for which the member is to check whether it could start them
  bool about_vms = false;
  member_id about_member{};  ///< if set, the reply says how long ago this member was last heard
  std::vector<object_id> running{};  ///< containers whose memory use the member is to report
};
struct image_transfer {
  std::string fingerprint{};
  std::uint64_t bytes_here = 0;
  std::uint64_t bytes = 0;
};
struct image_transfers {
  std::string member{};
  std::vector<image_transfer> all{};
};
struct list_image_transfers {
  using reply = image_transfers;
};
/// Replies once the member has deleted all image files that are due.
struct await_image_deletions {};
/// For the owner: moves the instance.
struct relocate {
  rpc::object_ref of{};
  std::string to{};           ///< the name of the target member
  bool starts_later = false;  ///< the caller starts the instance
};
/// Uploads the files of a moving instance.
struct receive_instance {
  rpc::object_ref of{};
  std::string
      fingerprint{};  ///< the image that the instance will have, or empty for its current image
  instances::layout how{};
};
/// Checks that the uploaded files of an instance still exist.
struct check_arrival {
  rpc::object_ref of{};
};
/// For the new owner: puts the uploaded files into use.
struct complete_arrival {
  rpc::object_ref of{};
  bool start = false;
  bool is_resumption = false;  ///< the instance was stopped for the move, and starts unless a user
                               ///< has stopped it since
};
/// For the owner: asks for the log of an application container.
struct export_log {
  using reply = rpc::bulk;
  rpc::object_ref of{};
};
/// For the next owner: fetches the log of an application container from the owner.
struct fetch_log {
  rpc::object_ref of{};
};
struct advance_live_move {
  rpc::object_ref of{};
  live_move_step step{};
  log_index expected{};  ///< the log index of the VM's record, for `resume`
};
/// Opens a stream to the QEMU that waits for a live migration.
struct connect_to_vm {
  rpc::object_ref of{};
  bool for_memory = false;  ///< otherwise for the disks
};
/// An instance that is being refreshed from an instance on another member.
struct refresh {
  rpc::object_ref of{};
  rpc::object_ref source{};
  std::string image{};  ///< the fingerprint of the source's image
  std::string tree{};   ///< the directory of the instance's new files
  bool with_snapshots = false;
};
/// Asks for the list of the files that the refreshed instance already has.
struct begin_refresh {
  using reply = rpc::bulk;
  refresh what{};
};
/// Uploads the files for a refresh.
struct receive_refresh {
  refresh what{};
  instances::layout how{};
  bool is_difference = false;  ///< only the differences from the reply to `begin_refresh` are sent
};
/// Switches the instance to the uploaded files.
struct end_refresh {
  refresh what{};
  bool excludes_older = false;  ///< see `older_missing_snapshots`
};
struct volume_directories {
  std::string pool{};
  std::vector<std::string> uuids{};
};
/// Uploads the files of a volume and its snapshots.
struct receive_volumes {
  volume_directories what{};
  std::string driver_keys{};  ///< KEY=VALUE lines
};
/// Checks that the uploaded files exist.
struct check_volumes {
  volume_directories what{};
};
/// Checks that the uploaded files exist, and keeps them until they have a record.
struct keep_volumes {
  volume_directories what{};
};
/// Moves the directories to the trash, except those that a record refers to.
struct drop_volumes {
  volume_directories what{};
  bool is_unrecorded = false;  ///< they never had a record, and are deleted at once
};
/// Uploads a backup of a volume that has moved. If the backup's name is taken, a number is
/// appended.
struct receive_volume_backup {
  rpc::object_ref of{};
  std::string name{};
  std::uint64_t expires_ms = 0;
  bool volume_only = false;
};
struct force_delete_instance {
  rpc::object_ref of{};
};
struct force_delete_volume {
  rpc::object_ref of{};
};
/// For the owner: gives an unused volume in a shared pool to another member.
struct hand_over_volume {
  rpc::object_ref of{};
  member_id to{};
};
/// For the owner of an application's replica: applies the application's definition to the replica.
struct reconcile_application {
  rpc::object_ref replica{};
};

}  // namespace muster::workflows::calls
