#pragma once
#include <caf/actor_cast.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>

#include <functional>

namespace muster::reconcile {

/// Starts blocking work. If it is empty, each task gets a thread of its own; tests run the tasks
/// themselves.
using work_starter = std::function<void(std::function<void()>)>;

/// Runs `work` outside the actor, and sends the actor the message that `work` returns. An actor
/// bounds its workers by starting at most one task of a kind for each object, so that a task that
/// hangs delays no other object.
template <class Self, class Work>
void run_worker(Self* self, const work_starter& start, Work work) {
  std::function<void()> task = [work = std::move(work), actor = caf::actor_cast<caf::actor>(self)] {
    caf::anon_send(actor, work());
  };
  if (start) return start(std::move(task));
  self->template spawn<caf::detached>([](const std::function<void()>& run) { run(); },
                                      std::move(task));
}

}  // namespace muster::reconcile
