#pragma once

namespace muster {

/// How a stream of bytes has ended. Only `complete` is a success.
enum class stream_end : unsigned char {
  complete,   ///< the sender has ended the stream in order, and all its bytes have arrived
  broken,     ///< bytes may be missing: a reset, an end inside a message, or a lost member
  abandoned,  ///< this side has stopped reading before the sender's end
};

}  // namespace muster
