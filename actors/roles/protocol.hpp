#pragma once
#include "actors/raft/raft_messages.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <functional>

/// The messages of the role balancer.
namespace muster::roles {

/// Something has changed that may change roles.
struct look_at_roles {};
struct look_again {};
/// Another member gives up what it is, or tells that the leader has done what can be done.
struct peer_hands_over {
  member_id peer;
  bool is_done = false;
};

/// This member stops soon. `done` is called once, when others have its roles as far as may be.
struct leave {
  std::function<void()> done;
};

using balancer_handle =
    caf::typed_actor<caf::reacts_to<look_at_roles>, caf::reacts_to<look_again>,
                     caf::reacts_to<raft::session_changed>, caf::reacts_to<peer_hands_over>,
                     caf::reacts_to<leave>, caf::reacts_to<link::inspect>>;

}  // namespace muster::roles

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::roles::look_at_roles)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::roles::look_again)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::roles::peer_hands_over)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::roles::leave)
