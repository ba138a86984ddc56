#pragma once
#include "actors/replicas/context.hpp"
#include "actors/rpc/handlers.hpp"

namespace muster::replicas {

/// Returns the current record of an arriving instance, with the image that it will have.
/// @param fingerprint empty for the instance's current image
result<instance> find_arriving(const context& ctx, const rpc::object_ref& of,
                               const std::string& fingerprint);
/// Registers the handlers for calls.hpp.
void add_call_handlers(rpc::handlers& calls, const context& ctx);

}  // namespace muster::replicas
