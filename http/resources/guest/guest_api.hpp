#pragma once
#include "actors/workflows/context.hpp"
#include "http/message/message.hpp"

/// The guest API at /dev/incus/sock. Programs in an instance can query only that instance.
namespace muster::http {

/// Admits or refuses a guest request from its headers alone, without waiting for a body.
admission admit_guest(const request& r);
/// Answers a guest request. Never blocks. The instance is the one in which the peer process runs as
/// root.
response answer_guest(const workflows::context& ctx, const request& r);

/// Returns an identifier of the container that the peer process runs in. All processes of a
/// container get the same identifier, including those in nested containers.
std::string guest_group_of(const peer_info& peer);

}  // namespace muster::http
