#pragma once
#include "actors/link/websocket/websocket.hpp"

#include <functional>

namespace muster::workflows {

/// Relays data between the local rsync (pipes `to` and `from`) and the remote rsync (WebSocket
/// `line`) until both have finished, then closes `to`.
status relay_rsync(blocking_websocket& line, int to, int from,
                   const std::function<void(std::size_t)>& count);

}  // namespace muster::workflows
