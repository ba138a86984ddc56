#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Handles `{"migration": true}`: moves the instance to another member, pool, project or name, or
/// sends it to another server.
response move_instance_from(api& a, const request& r, const state_view& s, const instance& i,
                            const json_object& body);

}  // namespace muster::http
