#pragma once
#include "actors/events/listener_core.hpp"
#include "actors/link/inspection.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <memory>

/// The messages of the event hubs.
namespace muster::events {

/// Somebody who listens. Called by the hub alone.
class sink {
public:
  virtual ~sink() = default;
  /// Frames, ready for the wire; must not block. False: it has gone, or takes nothing any more.
  virtual bool send(std::string_view frames) = 0;
  /// Of what was sent: not taken yet.
  [[nodiscard]] virtual std::size_t backlog_bytes() const = 0;
  /// Says why, and goes.
  virtual void end(std::string_view why) = 0;
};

/// Sent by `hub_access::come`, which counts who listens.
struct listen {
  std::uint64_t id = 0;  ///< unlike all others
  std::shared_ptr<sink> to;
  listener_wish wish;
  std::uint64_t after = 0;
};

struct leave {
  std::uint64_t id = 0;
};

/// Applied here, in order.
struct happened {
  std::vector<event> events;
};

/// Of operations and the log, as JSON.
struct said {
  event_head head;
  std::string json;
};

/// The state came as a snapshot: events in it were not applied here.
struct state_replaced {};
struct send_out {};
/// Gives the next kept events to those that are behind.
struct replay {};
using hub_handle =
    caf::typed_actor<caf::reacts_to<listen>, caf::reacts_to<leave>, caf::reacts_to<happened>,
                     caf::reacts_to<said>, caf::reacts_to<state_replaced>, caf::reacts_to<send_out>,
                     caf::reacts_to<replay>, caf::reacts_to<link::inspect>>;

}  // namespace muster::events

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::listen)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::leave)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::happened)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::said)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::state_replaced)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::send_out)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::events::replay)
