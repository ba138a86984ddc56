#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Handles `{"restore": NAME}`: restores the instance to a snapshot.
response restore_instance_from(api& a, const request& r, const state_view& s, const instance& i,
                               std::string name, bool is_stateful, bool is_disk_only);

}  // namespace muster::http
