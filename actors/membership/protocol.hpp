#pragma once
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <chrono>
#include <string>

/// The messages of the membership actor.
namespace muster::membership {

enum class task : unsigned char {
  announce_address,
  fetch_certificate,
  reset,
  report_exclusion,
  resume_join,
  stop_duplicates
};

/// Starts the task if it is due. The task is repeated until it is no longer due.
struct check_task {
  task which;
};
/// A worker has finished one attempt.
struct attempt_ended {
  task which;
  std::chrono::milliseconds pause;  ///< before the next attempt
  std::string problem{};            ///< logged, unless the previous attempt had the same problem
};
/// Timer message: the pause after an attempt is over.
struct pause_ended {
  task which;
};
/// Starts no more attempts. The actor exits when its workers have ended.
struct shut_down {};
using membership_handle =
    caf::typed_actor<caf::reacts_to<check_task>, caf::reacts_to<attempt_ended>,
                     caf::reacts_to<pause_ended>, caf::reacts_to<shut_down>>;

}  // namespace muster::membership

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::membership::check_task)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::membership::attempt_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::membership::pause_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::membership::shut_down)
