#pragma once
#include "storage/instances/replicas_core.hpp"

#include <map>
#include <optional>

/// The files that an instance has left on its former owner. Until the first sync after a move, they
/// can be the only second copy, so a failover may use them in place of a replica.
namespace muster::instances {

/// Returns the directory that holds this member's former files of each part of a plain-directory
/// replica, by the part's name. Leaves out the parts that are gone, and the snapshots of volumes,
/// which have other names on the next owner.
/// @param directory the instance's directory; the files may have moved to the trash
std::map<std::string, std::string> former_sources(const std::string& store,
                                                  const std::string& directory,
                                                  const sync_manifest& sent);

/// Returns the manifest of the replica that this member can make from the last sync that it sent as
/// the owner. Returns nothing if the store has a replica of its own, or if files are missing.
std::optional<sync_manifest> former_replica(const std::string& store, const std::string& directory,
                                            bool is_mirror);

}  // namespace muster::instances
