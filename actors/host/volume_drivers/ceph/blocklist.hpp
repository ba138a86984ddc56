#pragma once
#include "actors/host/volume_drivers/ceph/commands.hpp"

/// Fences RBD clients with Ceph's blocklist. Ceph reports success for a client that is listed
/// already, but keeps the old entry, which may end within the hour. Each entry is therefore read
/// back, and one that ends early is recorded in Ceph as a *short fence* until it has been renewed.
namespace muster::ceph {

/// Blocklists the client for a year. No member may have mounted the client's image since the client
/// was lost, because the entry may be removed for a moment.
status fence_client(const connection& ceph, const std::string& client);
/// Adds the entries of the short fences again once they have ended.
/// @errors names the clients whose entries still end early
status renew_short_fences(const connection& ceph);
/// Blocklists a client that does not exist for a minute, and reads the entry back.
/// @errors errc::forbidden: Ceph has answered, and the fence does not work
status try_blocklist(const connection& ceph);

}  // namespace muster::ceph
