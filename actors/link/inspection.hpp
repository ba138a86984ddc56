#pragma once
#include "schemas/records.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/send.hpp>

#include <functional>
#include <string>

/// How the probe learns whether an actor handles its mailbox.
namespace muster::link {

/// Asks an actor for a few facts about its work. The answer goes to a callback instead of a sender,
/// so that no handle crosses between the member's actor system and the probe's.
struct inspect {
  std::function<void(string_map facts)> answer;
};

struct inspected_actor {
  std::string name;  ///< the actors of one concern share a name, and a line in the report
  std::string part;  ///< tells actors with the same name apart
  std::function<void(inspect)> send;
};

template <class Handle>
std::function<void(inspect)> inspection_sender(const Handle& actor) {
  return [actor](inspect message) {
    if (actor) caf::anon_send(actor, std::move(message));
  };
}

}  // namespace muster::link

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::link::inspect)
