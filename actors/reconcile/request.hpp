#pragma once
#include "storage/threads/activity.hpp"

#include <caf/scoped_actor.hpp>

#include <chrono>
#include <optional>

namespace muster::reconcile {

/// Sends a message to an actor, and blocks the calling thread until the reply arrives. Returns
/// nothing after `timeout`, or if the actor had already ended.
template <class Reply, class Handle, class Message>
std::optional<Reply> request(const Handle& actor, Message message,
                             std::chrono::milliseconds timeout) {
  const storage::awaiting waits("the reply of an actor");
  std::optional<Reply> reply;
  const caf::scoped_actor self(actor.home_system(), true);
  self->request(actor, timeout, std::move(message))
      .receive([&](Reply& received) { reply = std::move(received); }, [](const caf::error&) {});
  return reply;
}

}  // namespace muster::reconcile
