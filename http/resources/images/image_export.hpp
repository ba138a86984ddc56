#pragma once
#include "actors/workflows/context.hpp"
#include "http/message/message.hpp"

namespace muster::http {

/// Returns a response with the image's file, or with a form of its two files. Replaces this
/// member's copy first if it is missing or damaged. A very large file is instead verified while it
/// is sent, and damage then aborts the response.
/// @errors errc::unavailable if no reachable member has an intact copy
result<response> send_intact_image(const workflows::context& ctx, const request& r, const image& i);

}  // namespace muster::http
