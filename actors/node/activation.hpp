#pragma once
#include "schemas/state_view.hpp"

#include <string>

namespace muster::node {

/// Returns why a socket-activated server has to run although no client has connected; empty if the
/// server may stay idle.
std::string reason_to_run(const state_view& s, member_id self);

}  // namespace muster::node
