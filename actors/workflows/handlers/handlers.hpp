#pragma once
#include "actors/rpc/handlers.hpp"
#include "actors/workflows/context.hpp"

/// These functions register the handlers for ../calls.hpp.
namespace muster::workflows {

void add_cluster_call_handlers(rpc::handlers& calls, const context& ctx);
void add_instance_call_handlers(rpc::handlers& calls, const context& ctx);
void add_volume_call_handlers(rpc::handlers& calls, const context& ctx);

}  // namespace muster::workflows
