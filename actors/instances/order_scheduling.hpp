#pragma once
#include "actors/instances/instances_actor.hpp"

/// How a new operation on an instance is scheduled. Operations on one instance run in sequence, but
/// a forced stop does not wait for operations that also stop the container, or that only read its
/// files.
namespace muster::instances {

enum class order_schedule : unsigned char {
  waits,
  ends_first,  ///< the container is killed at once, which also ends the running operation
  beside       ///< the operation runs concurrently, by `force_stop_during_reads`
};

/// Decides how a new operation on an instance is scheduled.
/// @param ahead the earlier operations on the same instance; must not be empty
order_schedule schedule_of(const order& what, const std::deque<order_ptr>& ahead);
/// Returns whether the operation `first` has asked the container to shut down and is waiting for it
/// to stop.
bool is_waiting_for_stop(const order& first);
/// Stops the container by force while other operations read its files.
status force_stop_during_reads(const instances_settings& with, const order& what);

}  // namespace muster::instances
