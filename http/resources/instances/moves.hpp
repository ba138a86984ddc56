#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Handles `{"migration": true}`: moves the instance to the member that `?target=` names, or
/// changes it in place.
response move_instance_from(api& a, const request& r, const state_view& s, const instance& i,
                            const json_object& body);

}  // namespace muster::http
