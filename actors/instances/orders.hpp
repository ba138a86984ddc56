#pragma once
#include "actors/instances/instance_driver.hpp"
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
    of_another,
    that_came,
    in_another_pool,
    of_another_server,
    that_lie_ready
  };
  remake_object what;
  files how = files::of_image;
  instance from{};  ///< of_another: the source, which may be running
  std::vector<std::pair<std::string, std::string>> trees{};  ///< source and destination directories
  std::shared_ptr<const backup_request> theirs = nullptr;    ///< of_another_server, that_lie_ready
};

/// A request to send an instance's files to another member. The files are determined when the order
/// starts.
struct transfer_request {
  instance of;           ///< the instance when the transfer was prepared; no other is sent
  std::string own_tree;  ///< name of its current tree on the receiver; empty: unchanged
  bool with_snapshots = true;
  member_id owner{};  ///< the new owner; none: the instance stays, and may be running
  std::function<status(std::string_view)> take;  ///< receives the stream in chunks
  std::function<status()> is_there{};            ///< checks that the receiver still has the files
  /// Alternative to `take`: stages the files on the receiver. Returns the instance's volumes, as in
  /// `carry_instance`.
  std::function<result<string_map>()> bring{};
  /// For an instance that stays: a file that lists what the receiver has. Only differences are
  /// sent.
  std::string list{};
  /// Alternative to all of the above: moves a running VM.
  std::function<status()> live{};
};

/// The operations on an instance, each with its parameters.
namespace orders {

/// Creates the instance's files from its image, or from `files`.
struct create {
  std::shared_ptr<const backup_request> files = nullptr;
  std::optional<instance> source{};  ///< the instance to copy the files from, for a local copy
};
struct start {};
struct stop {
  bool force = false;
  int timeout_s = 30;
  bool keeps_record = false;  ///< keeps an ephemeral instance, which is to run again later
  bool is_temporary = false;  ///< part of a restart or a move: the instance is still to run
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
};
struct restore {
  instance_snapshot from;
};
struct back_up {
  std::shared_ptr<const backup_request> files;  ///< without trees
  std::optional<backup> made{};                 ///< none: the files are sent to another server
};
/// Removes the files of a deleted snapshot or backup.
struct delete_files {
  object what;
};
/// Does the due maintenance of snapshots, backups and leftover files.
struct maintain {};
/// Freezes the instance and `others`, if they are running, while `meanwhile` works on their data.
struct run_frozen {
  std::function<status()> meanwhile;
  std::vector<row_key> others{};
  bool is_frozen = true;  ///< false: they keep running, and only other orders are blocked
};
/// Sends the instance's files to another member.
struct send {
  std::shared_ptr<const transfer_request> parcel;
};
/// Discards the files of an instance that another member has taken over.
struct leave {
  instance last;  ///< the record as it was
};
/// Replaces the instance's definition and files.
struct remake {
  std::shared_ptr<const remake_request> wish;
};
struct remove {
  instance last;  ///< the record as it was
};

using any = std::variant<create, start, stop, restart, freeze, unfreeze, apply_devices, clean_up,
                         publish, snapshot, restore, back_up, delete_files, maintain, run_frozen,
                         send, leave, remake, remove>;

template <class... Kinds>
bool is_one_of(const any& what) {
  return (std::holds_alternative<Kinds>(what) || ...);
}

}  // namespace orders

/// Work on an instance that somebody waits for. Orders that need the same files run one after the
/// other.
struct order {
  row_key key;
  orders::any what;
  requestor who{};
  std::string trace{};
  std::promise<status> answer{};
  bool is_own = false;               ///< issued by the actor itself to reconcile the state
  std::uint64_t failing_for_ms = 0;  ///< for own orders; measured by a monotonic clock
  bool may_be_done = false;          ///< a concurrent order may already have stopped the instance
  std::uint64_t forced_ends = 0;     ///< the guard's count when the work began
};
using order_ptr = std::shared_ptr<order>;

/// Returns how the order stops the container: by force, or with which timeout.
inline orders::stop stop_mode_of(const order& o) {
  if (const auto* s = std::get_if<orders::stop>(&o.what)) return *s;
  if (const auto* r = std::get_if<orders::restart>(&o.what)) return {r->force, r->timeout_s};
  return {std::holds_alternative<orders::remove>(o.what)};
}

}  // namespace muster::instances
