#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <vector>

/// Rounds of replicas, for helper processes. A store is the folder of an instance below `replicas`
/// in its pool, with its owner and with each holder: read-only subvolumes, named as in
/// replicas_core.hpp, of which two members share those that they have in common. With a holder the
/// file `round` says which of them are whole.
namespace muster::instances {

/// What lies in `directory`, an instance's, is kept in the store as it is now, with its volumes.
/// The message is the round's note, which the store has as `sent` then.
/// @param is_running it stands still, so that all is of one moment
status begin_round(const std::string& store, const std::string& directory, bool is_running);
/// Writes a sync to descriptor 1, as changes since the newest state that both members have. The
/// message begins with the sync's note; without one, the store's `sent` is used. Then it has a line
/// for each part that the replica member holds: its name and the uuid of its origin.
/// @param directory of the instance; it tells which snapshot the instance was restored from
status send_round(const std::string& store, const std::string& directory);
/// Writes a sync that depends on nothing that the replica member holds. Takes the message of
/// `send_round`.
status send_round_in_full(const std::string& store);
/// From descriptor 0. It counts once all of it is on the disk, and those before go.
/// @param came_ms now, by this member's clock
status take_round(const std::string& store, const std::string& came_ms);
/// The round with this number lies in `directory` as if another member had carried it there, and
/// its volumes as folders that wait for their records, called as `uuid_there` says.
/// @errors errc::changed: there is another one by now
status open_round(const std::string& store, const std::string& directory,
                  const std::string& number);
status drop_parts(const std::string& store, const std::vector<std::string>& names);

}  // namespace muster::instances
