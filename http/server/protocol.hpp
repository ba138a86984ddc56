#pragma once
#include "actors/link/inspection.hpp"
#include "http/server/front_impl.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

/// The messages of the HTTP front. Workers return connections through `storage::channel` instead,
/// which wakes the actor once for many answers.
namespace muster::http {

/// Hands a listening socket to the front, which accepts its connections from now on.
struct add_listener {
  listener added;
};
/// Answered when the socket is closed, so that its address can be bound again.
struct close_listener {
  std::string address;
};
struct listener_closed {};
/// Closes the connections of a certificate, a member or a session that is no longer trusted.
struct cut_off_client {
  std::string name;
  link::cutoff when = link::cutoff::at_once;
};
/// Answers the requests that are under way, closes all connections, and ends the actor.
struct stop_front {};
/// Serves the sockets until another message arrives.
struct serve_sockets {};

using front_handle = caf::typed_actor<caf::reacts_to<add_listener>,
                                      caf::replies_to<close_listener>::with<listener_closed>,
                                      caf::reacts_to<cut_off_client>, caf::reacts_to<stop_front>,
                                      caf::reacts_to<serve_sockets>, caf::reacts_to<link::inspect>>;

}  // namespace muster::http

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::add_listener)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::close_listener)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::listener_closed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::cut_off_client)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::stop_front)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::serve_sockets)
