#pragma once
#include "actors/events/listener_core.hpp"
#include "actors/node/operations.hpp"
#include "http/reports/calls.hpp"
#include "schemas/codec/codec.hpp"
#include "schemas/json/json_reader.hpp"

namespace muster::node {
class node;
}

namespace muster::http {

/// Sends a change of a local operation to the members whose clients listen for events.
void send_to_members(const node::node& server, const node::operation& o);
/// Sends a lifecycle event that is not in the Raft log.
void send_to_members(const node::node& server, const event& e, const std::string& location);
/// Sends a line of this member's log. Members of earlier releases do not get it.
void send_to_members(const node::node& server, const reports::logged_line& line);

struct received_event {
  events::event_head head;
  std::string json;                            ///< as clients receive it
  std::optional<node::operation> operation{};  ///< set for an event of an operation
};
/// Decodes what `send_to_members` has sent, on this or an earlier release.
result<received_event> decode_member_event(const codec::link_body& body);
/// Reads the identity and the status of the operation in the `metadata` of an event or a response.
node::operation operation_in(const json_object& document, const std::string& project);

}  // namespace muster::http
