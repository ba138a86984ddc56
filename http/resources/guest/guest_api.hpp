#pragma once
#include "actors/workflows/context.hpp"
#include "http/message/message.hpp"

/// What programs inside an instance may ask at /dev/incus/sock: about that instance, and no other.
namespace muster::http {

/// No body is waited for.
admission admit_guest(const request& r);
/// Never blocks. The instance is the one that the process at the other end runs in, as its root.
response answer_guest(const workflows::context& ctx, const request& r);

/// Returns a name that is the same for all processes of a container, also for nested ones.
std::string guest_group_of(const peer_info& peer);

}  // namespace muster::http
