#pragma once
#include "actors/events/exchange/exchange_core.hpp"
#include "actors/events/exchange/protocol.hpp"
#include "schemas/stop_member.hpp"

#include <caf/io/typed_broker.hpp>

#include <functional>
#include <memory>

namespace muster::events {

/// None of the functions may block.
struct exchange_settings {
  member_id self;
  std::uint64_t run = 0;  ///< a random number
  std::function<event_routes()> routes;
  std::function<std::string(member_id)> name_of;
  std::function<void(member_id, codec::link_body)> send;
  /// Passes an event of another member to the listeners on this member.
  std::function<void(const blob& event)> deliver;
  raft::stop_member stop;
};

struct exchange_state {
  exchange_settings with;
  std::unique_ptr<exchange_core> core;
  bool is_flush_due = false;
  std::uint64_t published = 0;
  std::uint64_t received = 0;
  static inline const char* name = "event exchange";
};

/// A broker that owns no connection. It runs in the thread of the links, so passing an event on
/// wakes no other thread, and does not wait behind the actors that write to listeners.
exchange_handle::behavior_type exchange_actor(
    exchange_handle::stateful_broker_pointer<exchange_state> self, exchange_settings with);

}  // namespace muster::events
