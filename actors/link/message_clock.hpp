#pragma once
#include <caf/actor_system_config.hpp>

namespace muster::link {

/// Gives the actor system CAF's work-sharing scheduler with a clock that wakes rarely. CAF's own
/// clock wakes once when a delayed message is scheduled, and again when it is due. This clock wakes
/// only for the delivery, and lets a message with a delay above 100 ms wait up to 60 ms longer for
/// another message. No message is delivered early.
void load_scheduler_with_message_clock(caf::actor_system_config& config);

}  // namespace muster::link
