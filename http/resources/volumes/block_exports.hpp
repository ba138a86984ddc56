#pragma once
#include "http/routing/api.hpp"

/// The routes for NBD exports and dirty bitmaps, of volumes and of whole VMs.
namespace muster::http {

/// Returns the member that has the disks which the request names.
result<member_id> owner_of_disks(const state_view& s, const request& r);
/// Starts or joins an NBD session for disks of this member. The session ends with its last stream.
result<std::shared_ptr<tls::stream>> open_nbd_stream(api& a, const state_view& s, const request& r);

}  // namespace muster::http
