#pragma once
#include "actors/link/websocket/websocket.hpp"

namespace muster::workflows {

/// Relays data between two rsync processes until both have finished, then closes `to`.
status relay_rsync(blocking_websocket& line, int to, int from);

}  // namespace muster::workflows
