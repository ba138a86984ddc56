#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <vector>

/// Replica syncs on btrfs. Runs in helper processes. A store is an instance's directory below
/// `replicas` in its pool, on the owner and on each replica member. It holds read-only subvolumes
/// (parts), named as in replicas_core.hpp. On a replica member, the manifest file `round` lists the
/// complete subvolumes.
namespace muster::instances {

/// Creates read-only snapshots of the instance in `directory` and of its volumes in the store. The
/// message passed to the helper process is the sync's manifest, which is stored in the file `sent`.
/// @param is_running if true, the instance is frozen meanwhile, so that all snapshots are
/// consistent
status begin_sync(const std::string& store, const std::string& directory, bool is_running);
/// Writes a sync to stdout, as changes since the newest state that both members have. The message
/// passed to the helper process begins with the sync's manifest; if it has none, the store's file
/// `sent` is used. The message then has a line for each subvolume that the replica member holds:
/// its name and the UUID of its origin.
/// @param directory the instance's directory, used to find out which snapshot the instance was
/// restored from
status send_sync(const std::string& store, const std::string& directory);
/// Writes a full sync to stdout, which depends on no data of the replica member. Expects the same
/// message as `send_sync`.
status send_full_sync(const std::string& store);
/// Receives a sync from stdin. Once the sync is completely on disk, it becomes the valid replica
/// and earlier syncs are deleted.
/// @param received_ms the current time, by this member's clock
status receive_sync(const std::string& store, const std::string& received_ms);
/// Prepares a failover: places the files of the sync with this number in `directory`, as if another
/// member had sent the instance. The sync's volumes become directories named by
/// `uuid_after_failover`, whose records are written later.
/// @errors errc::changed: another sync has replaced the requested sync
status open_sync(const std::string& store, const std::string& directory, const std::string& number);
status drop_parts(const std::string& store, const std::vector<std::string>& names);

}  // namespace muster::instances
