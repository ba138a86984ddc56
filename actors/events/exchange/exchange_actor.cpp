#include "actors/events/exchange/exchange_actor.hpp"

#include "actors/raft/guarded.hpp"
#include "schemas/basic/log_lines.hpp"

#include <caf/send.hpp>

namespace muster::events {

namespace {

using exchange_pointer = exchange_handle::stateful_broker_pointer<exchange_state>;
using std::chrono::steady_clock;

constexpr std::chrono::seconds exchange_tick_period{1};

/// The messages that are in the mailbox already are handled first, so their events share a batch.
/// A message to a broker must not name that broker as its sender; see `link_driver::keep_ticking`.
void schedule_flush(exchange_pointer self) {
  if (!std::exchange(self->state.is_flush_due, true))
    caf::anon_send(caf::actor_cast<exchange_handle>(self), flush_exchange{});
}

void refresh_routes(exchange_pointer self) {
  self->state.core->set_routes(self->state.with.routes(), steady_clock::now());
  schedule_flush(self);
}

void flush(exchange_state& state) {
  state.is_flush_due = false;
  auto output = state.core->take_output(steady_clock::now());
  for (auto& [to, body] : output.messages) state.with.send(to, std::move(body));
  for (const auto& event : output.events) state.with.deliver(event);
  state.received += output.events.size();
  std::map<member_id, std::uint64_t> lost;
  for (const auto& loss : output.losses) lost[loss.origin] += loss.events;
  for (const auto& [origin, count] : lost)
    log_line(log_part::server, log_level::warning,
             "Listeners on this member missed " + std::to_string(count) + " events of member \"" +
                 state.with.name_of(origin) +
                 "\": it was unreachable for more than a minute, or produced events faster than "
                 "they could be sent. `incus operation list` shows the current operations");
}

string_map exchange_facts(const exchange_state& state) {
  const auto relay = state.core->relay();
  return {{"route", relay ? "through " + state.with.name_of(relay) : "direct"},
          {"sources", std::to_string(state.core->source_count())},
          {"subscribers", std::to_string(state.core->subscriber_count())},
          {"published", std::to_string(state.published)},
          {"received", std::to_string(state.received)}};
}

}  // namespace

exchange_handle::behavior_type exchange_actor(exchange_pointer self, exchange_settings with) {
  raft::stop_on_exception(static_cast<caf::io::abstract_broker*>(self), "event hub", with.stop);
  self->state.core = std::make_unique<exchange_core>(with.self, with.run);
  self->state.with = std::move(with);
  auto* const core = self->state.core.get();
  caf::anon_send(caf::actor_cast<exchange_handle>(self), exchange_tick{});
  return {
      [=](const publish_event& m) {
        core->publish(m.event, steady_clock::now());
        ++self->state.published;
        schedule_flush(self);
      },
      [=](follow_members m) {
        core->listen(m.since);
        schedule_flush(self);
      },
      [=](const raft::from_link& m) {
        core->receive(m.peer, *m.body, steady_clock::now());
        schedule_flush(self);
      },
      [=](const raft::session_changed& m) {
        core->reset_session(m.peer);
        refresh_routes(self);
      },
      [=](update_routes) { refresh_routes(self); },
      [=](exchange_tick) {
        refresh_routes(self);
        caf::delayed_anon_send(caf::actor_cast<exchange_handle>(self), exchange_tick_period,
                               exchange_tick{});
      },
      [=](flush_exchange) { flush(self->state); },
      [=](const link::inspect& m) { m.answer(exchange_facts(self->state)); },
  };
}

}  // namespace muster::events
