#pragma once
#include "actors/instances/instances_actor.hpp"

/// The log lines about orders for instances.
namespace muster::instances {

/// Returns the name that the log uses for an order's instance: "web", or "shop/web" outside the
/// default project. An instance without a record is named by its directory.
std::string logged_name(const instances_settings& with, const order& what);
/// Logs the result of an order that somebody has asked for.
void log_order(const instances_settings& with, const std::string& name, const order& what,
               const status& how);
/// Logs why an order of the actor's own failed, unless that reason was the last one logged.
void log_own_failure(instances_state& state, const order& what, const failure& why);

}  // namespace muster::instances
