#pragma once
#include "actors/workflows/context.hpp"
#include "http/message/message.hpp"

/// The guest API at /dev/incus/sock. Programs in an instance can query only that instance.
namespace muster::http {

/// Admits a guest request without waiting for a body.
admission admit_guest(const request& r);
/// Answers a guest request. Never blocks. The instance is the one in which the peer process runs as
/// root.
response answer_guest(const workflows::context& ctx, const request& r);

/// Returns a name that is the same for all processes of a container, also for nested ones.
std::string guest_group_of(const peer_info& peer);

}  // namespace muster::http
