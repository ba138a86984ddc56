#pragma once
#include "actors/instances/instances_actor.hpp"

/// How a new order is scheduled. Orders for one instance run in sequence, but a forced stop does
/// not wait for orders that also stop the container, or that only read its files.
namespace muster::instances {

enum class order_schedule : unsigned char {
  waits,
  ends_first,  ///< the container is killed now, which also ends the order ahead
  beside       ///< the order is carried out at once, by `force_stop_during_reads`
};

/// Decides how an order is scheduled.
/// @param ahead the earlier orders for the same instance; at least one
order_schedule schedule_of(const order& what, const std::deque<order_ptr>& ahead);
/// Returns whether `first` has asked the container to stop and is waiting for that.
bool is_waiting_for_stop(const order& first);
/// Stops the container by force while other orders read its files.
status force_stop_during_reads(const instances_settings& with, const order& what);

}  // namespace muster::instances
