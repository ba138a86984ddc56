#pragma once
#include "http/routing/api.hpp"

/// Migrates instances and custom volumes from and to other servers: `incus copy other:c1 here:` and
/// the reverse.
namespace muster::http {

/// Handles `{"source": {"type": "migration", …}}`: receives the files of a new or existing instance
/// of this member over two WebSockets.
response receive_instance(api& a, const request& r, const instance& i, const json_object& body,
                          node::operation o);
/// Handles `{"migration": true}` without a target member: sends the files of the instance, or of
/// one of its snapshots, to another server.
response send_instance(api& a, const request& r, const state_view& s, const instance& i,
                       const json_object& body,
                       const std::optional<instance_snapshot>& at = std::nullopt);
/// Receives the new volume `v` from another server.
response receive_volume(api& a, const request& r, const state_view& s, const volume& v,
                        const json_object& body);
response send_volume(api& a, const request& r, const state_view& s, const volume& v,
                     const json_object& body,
                     const std::optional<volume_snapshot>& at = std::nullopt);

/// Refuses an `action`, such as "refreshed", that would leave the instance's dependent volumes
/// behind.
status check_no_dependent_disks(const instance& i, const std::string& action);

}  // namespace muster::http
