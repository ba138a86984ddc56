#pragma once
#include "actors/link/inspection.hpp"
#include "actors/raft/raft_messages.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <chrono>

/// The messages of the event hub's actor that exchanges events with other members.
namespace muster::events {

/// An event of this member, encoded as a MemberEvent.
struct publish_event {
  blob event;
};
/// A client on this member listens for the events of other members.
struct follow_members {
  std::chrono::steady_clock::time_point since;
};
/// The members, their roles or the leader may have changed.
struct update_routes {};
struct exchange_tick {};
/// Sends what has become due since the last such message.
struct flush_exchange {};

using exchange_handle =
    caf::typed_actor<caf::reacts_to<publish_event>, caf::reacts_to<follow_members>,
                     caf::reacts_to<raft::from_link>, caf::reacts_to<raft::session_changed>,
                     caf::reacts_to<update_routes>, caf::reacts_to<exchange_tick>,
                     caf::reacts_to<flush_exchange>, caf::reacts_to<link::inspect>>;

}  // namespace muster::events

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::publish_event)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::follow_members)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::update_routes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::exchange_tick)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::flush_exchange)
