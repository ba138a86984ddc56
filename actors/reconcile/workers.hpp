#pragma once
#include "storage/threads/tasks.hpp"

#include <caf/actor_cast.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>

#include <functional>

namespace muster::reconcile {

/// Replaces the threads of `workers` in tests, which then run the tasks themselves.
using work_starter = std::function<void(std::function<void()>)>;

/// The task group to which an actor gives all work that may wait. Copies share the group, and may
/// be used in any thread. The actor system waits for the tasks when it shuts down.
class workers {
public:
  /// The limit for an actor that starts at most one task of a kind for each object, so that a task
  /// that hangs delays no other object. A member has far fewer objects.
  static constexpr std::size_t one_for_each_object = 65'536;
  /// Runs the tasks one after the other, in the order of their arrival.
  static constexpr std::size_t in_sequence = 1;

  template <class Self>
  workers(Self* self, std::string name, std::size_t running_max, work_starter start = {})
      : system_(&self->system()),
        actor_(self->address()),
        group_(std::make_shared<storage::task_group>(std::move(name), running_max)),
        start_(std::move(start)) {}

  /// Runs `work` outside the actor.
  template <class Work>
    requires std::is_void_v<std::invoke_result_t<const Work&>>
  void run(std::string name, Work work) const {
    submit(std::move(name), std::move(work));
  }
  /// Runs `work` outside the actor, and sends the actor the message that `work` returns.
  /// @param after_exception the message if `work` throws, because the actor counts on a message
  template <class Message, class Work>
  void request(const std::string& name, Message after_exception, Work work) const {
    submit(name, [name, work = std::move(work), actor = actor_,
                  reply = std::move(after_exception)]() mutable {
      try {
        reply = work();
      } catch (...) {
        storage::log_exception(name, std::current_exception());
      }
      if (const auto alive = caf::actor_cast<caf::actor>(actor))
        caf::anon_send(alive, std::move(reply));
    });
  }

private:
  void submit(std::string name, std::function<void()> work) const;

  caf::actor_system* system_;
  caf::actor_addr actor_;
  std::shared_ptr<storage::task_group> group_;
  work_starter start_;
};

}  // namespace muster::reconcile
