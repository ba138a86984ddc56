#pragma once
#include "http/message/message.hpp"

namespace muster::http {

/// Compresses a response with gzip if the client accepts it and the body is large text sent over a
/// network. Favours speed over size, since lists are requested repeatedly.
void compress_for(const request& r, response& answer);

}  // namespace muster::http
