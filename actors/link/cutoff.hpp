#pragma once

namespace muster::link {

/// When the connections of a client are closed. Websockets are closed at once in both cases.
enum class cutoff : unsigned char {
  at_once,        ///< the client has lost rights, so its uploads and downloads are aborted
  after_request,  ///< the client has renewed its certificate, and a running request may finish
};

}  // namespace muster::link
