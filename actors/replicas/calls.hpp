#pragma once
#include "actors/rpc/call.hpp"

/// The calls between a replica member and an instance's owner or the leader.
namespace muster::replicas::calls {

/// Makes the member get the base image of an instance that is going to arrive.
struct ensure_image {
  rpc::object_ref of{};
  std::string fingerprint{};  ///< empty for the instance's current image
};
/// Uploads an unpacked base image that the cluster no longer has as a file.
struct receive_image {
  rpc::object_ref of{};
  std::string fingerprint{};
};
/// The age of the data that the owner sends or confirms. The receiver takes the greater of the two
/// estimates.
struct data_age {
  std::uint64_t ago_ms = 0;       ///< the age when the call was sent, without the time in transit
  std::uint64_t captured_ms = 0;  ///< the time of the data by the receiver's clock, or 0
};
/// A replica member's description of its replica.
struct replica_description {
  bool is_complete =
      false;  ///< without a complete sync, only `parts`, `mark` and `clock_ms` are set
  std::uint64_t generation = 0;
  std::string tree{};
  std::uint64_t number = 0;  ///< of the last complete sync
  std::uint64_t age_ms = 0;
  string_map volumes{};  ///< the ids of the synced volumes, by their directory uuids on the owner
  std::string image{};   ///< empty if the replica needs no base image
  bool lacks_image = false;
  std::string pool{};
  string_map parts{};  ///< the btrfs snapshots by name, each with the UUID of its original
  bool supports_mirrors = false;  ///< false for releases without plain-directory replicas
  std::string mark{};          ///< the id of the file list that a plain-directory replica matches
  std::uint64_t clock_ms = 0;  ///< 0 for releases that do not report their clock
};
struct describe_replica {
  using reply = replica_description;
  rpc::object_ref of{};
  std::uint64_t still =
      0;  ///< if not 0, the sync with this number still matched the files at `age`
  data_age age{};
};
struct unchanged_replica {
  object_id of{};
  std::uint64_t generation = 0;
  std::uint64_t number = 0;
};
/// Says that these syncs still matched their instances at `age`.
struct confirm_replicas {
  struct reply {
    std::vector<object_id> accepted{};  ///< the other replicas need a sync
    std::uint64_t clock_ms = 0;
  };
  std::vector<unchanged_replica> replicas{};
  data_age age{};
};
/// Uploads a sync.
struct receive_sync {
  rpc::object_ref of{};
  std::string pool{};
  std::uint64_t bytes = 0;  ///< the size of the whole replica, if the sync is a full copy
  data_age age{};
  [[nodiscard]] receive_sync subject() const { return {of, pool}; }
};
/// Asks for the file list of a plain-directory replica.
struct list_replica {
  using reply = rpc::bulk;
  rpc::object_ref of{};
  std::string pool{};
  std::string seeds{};  ///< if not empty, only new snapshots are listed, see `seed_snapshots`
};
/// Makes the member fetch and unpack the base image of an instance that may soon fail over to it.
struct prepare_failover {
  rpc::object_ref of{};
};
/// Prepares the replica's files for the instance to start on that member.
struct open_replica {
  rpc::object_ref of{};
  std::uint64_t number = 0;
  std::uint64_t generation = 0;  ///< of the instance, as the caller knows it; 0 from older releases
};
/// For the owner: compares the caller's replica with the instance's files. Fails unless these files
/// contain the replica's sync.
struct compare_replica {
  rpc::object_ref of{};
  std::uint64_t generation = 0;
  std::string tree{};
  std::uint64_t number = 0;
  std::uint64_t age_ms = 0;
};
/// Asks whether the member has files of a later generation than the instance's record names.
struct find_later_files {
  struct reply {
    std::uint64_t generation = 0;  ///< 0 if it has none
  };
  rpc::object_ref of{};
};

}  // namespace muster::replicas::calls
