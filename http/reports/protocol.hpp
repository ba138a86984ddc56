#pragma once
#include "actors/node/operations.hpp"
#include "http/reports/calls.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

/// The messages of the remote operations actor.
namespace muster::http {

/// Another member has sent an event of this operation, or a client was shown the operation.
struct operation_seen {
  node::operation operation;
  bool is_event = true;
};
/// Timer message: check whether the members of the tracked operations are online.
struct poll_operations {};
/// A worker has asked members about operations that have sent no event for a while.
struct operations_listed {
  std::vector<std::string> uuids;  ///< the operations that were in question
  std::map<member_id, reports::running_operations> by_member;  ///< of the members that answered
};
using remote_operations_handle =
    caf::typed_actor<caf::reacts_to<operation_seen>, caf::reacts_to<poll_operations>,
                     caf::reacts_to<operations_listed>>;

}  // namespace muster::http

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::operation_seen)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::poll_operations)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::operations_listed)
