#pragma once
#include "actors/instances/instances_actor.hpp"

/// Writes the log lines about queued operations (orders) on instances.
namespace muster::instances {

/// Returns the name that the log uses for the instance of an operation: "web", or "shop/web"
/// outside the default project. An instance without a record is named by its directory.
std::string logged_name(const instances_settings& with, const order& what);
/// Returns the name of the task that carries out the operation.
std::string task_name(const order& what);
/// Logs the result of an operation that a client has requested.
void log_order(const instances_settings& with, const std::string& name, const order& what,
               const status& how);
/// Logs the failure of an operation that the instances actor started by itself, without a client's
/// request. Logs nothing if the last failure logged for that instance had the same reason.
void log_own_failure(instances_state& state, const order& what, const failure& why);

}  // namespace muster::instances
