#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <vector>

/// Replica syncs on btrfs, for helper processes. A store is an instance's directory below
/// `replicas` in its pool, on the owner and on each replica member. It holds read-only subvolumes,
/// named as in replicas_core.hpp. On a replica member, the file `round` lists the complete ones.
namespace muster::instances {

/// Snapshots the instance in `directory` and its volumes into the store. The helper's message is
/// the sync's note, which is stored as `sent`.
/// @param is_running the instance is frozen meanwhile, so that all parts are consistent
status begin_sync(const std::string& store, const std::string& directory, bool is_running);
/// Writes a sync to descriptor 1, as changes since the newest state that both members have. The
/// message begins with the sync's note; without one, the store's `sent` is used. Then it has a line
/// for each part that the replica member holds: its name and the uuid of its origin.
/// @param directory of the instance; it tells which snapshot the instance was restored from
status send_sync(const std::string& store, const std::string& directory);
/// Writes a sync that depends on nothing that the replica member holds. Takes the message of
/// `send_sync`.
status send_full_sync(const std::string& store);
/// Receives a sync from stdin. Once it is completely on disk, it becomes valid and earlier syncs
/// are deleted.
/// @param received_ms the current time, by this member's clock
status receive_sync(const std::string& store, const std::string& received_ms);
/// Places the sync with this number in `directory`, as if another member had sent the instance. Its
/// volumes become directories, named by `uuid_after_failover`, that wait for their records.
/// @errors errc::changed: another sync has replaced this one
status open_sync(const std::string& store, const std::string& directory, const std::string& number);
status drop_parts(const std::string& store, const std::vector<std::string>& names);

}  // namespace muster::instances
