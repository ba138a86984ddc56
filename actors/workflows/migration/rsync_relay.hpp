#pragma once
#include "actors/link/websocket/websocket.hpp"

namespace muster::workflows {

/// Relays data between the local rsync (pipes `to` and `from`) and the remote rsync (WebSocket
/// `line`) until both have finished, then closes `to`.
status relay_rsync(blocking_websocket& line, int to, int from);

}  // namespace muster::workflows
