#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Handles `{"migration": true}`: moves the instance to another member, pool, project or name, or
/// sends it to another server.
response move_instance_from(api& a, const request& r, const state_view& s, const instance& i,
                            const json_object& body);
/// Moves a stopped instance with shared disks, without the help of its member.
response move_from_offline_member(api& a, const request& r, const state_view& s, const instance& i);

}  // namespace muster::http
