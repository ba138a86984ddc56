#pragma once
#include "actors/instances/drivers/drivers.hpp"
#include "schemas/commands.hpp"

#include <future>
#include <memory>
#include <optional>
#include <variant>

namespace muster::instances {

/// A request to replace an instance's definition, with the source of its new files.
struct remake_request {
  enum class files : unsigned char {
    of_image,
    from_instance,
    received,
    in_another_pool,
    of_another_server,
    staged
  };
  remake_object what;
  files how = files::of_image;
  instance from{};  ///< the instance to copy if `how` is `from_instance`; it may be running
  /// Pairs of a source directory and its destination.
  std::vector<std::pair<std::string, std::string>> trees{};
  /// The source of the files if `how` is `of_another_server` or `staged`.
  std::shared_ptr<const backup_request> theirs = nullptr;
  /// With `of_image`: the directories that an OCI image declares as volumes are not preserved.
  bool discards_image_volumes = false;
};

/// A request to send an instance's files to another member. The set of files is determined when the
/// queued operation starts.
struct transfer_request {
  /// The instance's record from when the transfer was prepared. No other instance is sent in its
  /// place.
  instance of;
  /// The receiver's name for the directory with the instance's current files. If empty, the
  /// directory keeps its name.
  std::string own_tree;
  bool with_snapshots = true;
  /// The new owner; unset if the instance stays on this member, where it may be running.
  member_id owner{};
  std::function<status(std::string_view)> take;  ///< receives the stream in chunks
  /// Checks that the receiving member still has the files that were sent.
  std::function<status()> is_there{};
  /// Used instead of `take`: a function that puts the files on the receiver, ready for the move. It
  /// returns the directories of the instance's volumes, as the Raft command `carry_instance`
  /// expects them.
  std::function<result<string_map>()> bring{};
  /// Only for an instance that stays on this member: the path of a file that lists the files which
  /// the receiver already has. Only the differences are sent.
  std::string list{};
  /// Alternative to sending files: live-migrates a running VM.
  std::function<status()> live{};
};

/// The operations on an instance, each with its parameters.
namespace orders {

/// Creates the instance's files from its image, or from `files`.
struct create {
  std::shared_ptr<const backup_request> files = nullptr;
  std::optional<instance> source{};  ///< the instance to copy the files from, for a local copy
};
struct start {
  /// The start follows a move or an evacuation, and is skipped if a user has stopped the instance
  /// in the meantime.
  bool is_resumption = false;
  /// Whether a VM continues from its saved memory. If unset, the VM does so if it can.
  std::optional<bool> is_stateful{};
};
struct stop {
  bool force = false;
  int timeout_s = 30;
  bool keeps_record = false;  ///< keeps an ephemeral instance, which is to run again later
  /// The stop is part of a restart or a move, so the desired state stays "running".
  bool is_temporary = false;
  bool is_stateful = false;  ///< saves the memory of a VM
};
struct restart {
  bool force = false;
  int timeout_s = 30;
};
struct freeze {};
struct unfreeze {};
/// Applies the configured devices to a running instance.
struct apply_devices {};
struct clean_up {};
struct publish {
  std::shared_ptr<const publish_request> image;
};
struct snapshot {
  instance_snapshot made;
  bool is_stateful = false;
};
struct restore {
  instance_snapshot from;
  bool is_stateful = false;
  bool is_disk_only = false;  ///< the instance keeps its configuration
};
struct back_up {
  /// The backup request. The directories of the instance and its snapshots are not filled in yet.
  std::shared_ptr<const backup_request> files;
  /// The backup to create; unset if the files are streamed to a client or another server.
  std::optional<backup> made{};
};
/// Removes the files of a deleted snapshot or backup.
struct delete_files {
  object what;
};
/// Runs the pending maintenance of an instance's snapshots, backups and leftover files.
struct maintain {};
/// Runs the function `meanwhile`, which works on the data of this instance and of the instances in
/// `others`. Those of them that are running are frozen during the call.
struct run_frozen {
  std::function<status()> meanwhile;
  std::vector<row_key> others{};
  /// If false, the instances keep running and only other operations on them are blocked.
  bool is_frozen = true;
};
/// Sends the instance's files to another member.
struct send {
  std::shared_ptr<const transfer_request> parcel;
};
/// Discards the files of an instance that another member has taken over.
struct leave {
  instance last;  ///< the instance's record before the takeover
};
/// Replaces the instance's definition and files.
struct remake {
  std::shared_ptr<const remake_request> wish;
};
struct remove {
  instance last;  ///< the instance's record before the deletion
};

using any = std::variant<create, start, stop, restart, freeze, unfreeze, apply_devices, clean_up,
                         publish, snapshot, restore, back_up, delete_files, maintain, run_frozen,
                         send, leave, remake, remove>;

template <class... Kinds>
bool is_one_of(const any& what) {
  return (std::holds_alternative<Kinds>(what) || ...);
}

}  // namespace orders

/// A queued operation on an instance, with the promise that its requester waits for. Operations
/// that need the same files run one after the other.
struct order {
  row_key key;
  orders::any what;
  requestor who{};
  std::string trace{};
  std::promise<status> answer{};
  /// Issued by the instances actor itself to reconcile the state, not by a client.
  bool is_own = false;
  /// If `is_own`: how long the operation has been failing, by a monotonic clock.
  std::uint64_t failing_for_ms = 0;
  /// The instance may already have been stopped by a concurrent operation.
  bool may_be_done = false;
  /// The number of times that fencing had killed this member's instances before the operation
  /// began.
  std::uint64_t forced_ends = 0;
};
using order_ptr = std::shared_ptr<order>;

/// Returns how the operation stops the container: by force, or with which timeout.
inline orders::stop stop_mode_of(const order& o) {
  if (const auto* s = std::get_if<orders::stop>(&o.what)) return *s;
  if (const auto* r = std::get_if<orders::restart>(&o.what)) return {r->force, r->timeout_s};
  return {std::holds_alternative<orders::remove>(o.what)};
}

}  // namespace muster::instances
