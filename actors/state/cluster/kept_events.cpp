#include "actors/state/cluster/kept_events.hpp"

#include "actors/state/log_rules.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::state {

namespace {

counters numbers_in(const state_view& s) { return s.only<counters>().value_or(counters{}); }

kept_events kept_in(const counters& n) {
  const auto last = n.next_event - 1;
  if (n.first_event != 0) return {n.first_event, last};
  return {last > log_rules::event_ring ? n.next_event - log_rules::event_ring : 1, last};
}

}  // namespace

kept_events kept_in(const state_view& s) { return kept_in(numbers_in(s)); }

object_id place_of_event(const counters& n, std::uint64_t number) {
  return {n.first_event == 0 ? number % log_rules::event_ring : number};
}

std::optional<event> find_event(const state_view& s, std::uint64_t number) {
  auto e = s.row<event>({}, place_of_event(numbers_in(s), number));
  return e && e->number == number ? e : std::nullopt;
}

std::uint64_t bytes_of(const event& e) {
  auto all = log_rules::event_bytes + e.action.size() + e.source.size() + e.name.size() +
             e.project.size() + e.who.username.size() + e.who.name.size() + e.who.address.size();
  for (const auto& [key, value] : e.context) all += key.size() + value.size();
  return all;
}

event_retention event_retention_in(const state_view& s) {
  const auto config = s.only<server_config>().value_or(server_config{}).config;
  return {
      units::bytes(value_in(config, "cluster.events_kept")).value_or(log_rules::events_bytes_kept),
      units::span_ms(value_in(config, "cluster.events_expiry"))};
}

std::uint64_t first_to_stay(const transaction& s, std::uint64_t now_ms, std::uint64_t most) {
  const auto n = numbers_in(s);
  auto from = kept_in(n).first;
  if (n.first_event == 0) return from;
  const auto retention = event_retention_in(s);
  std::uint64_t reserved = 0;
  for (const auto& share : s.all<event_share>()) reserved += share.reserved_bytes;
  const auto bytes = retention.bytes - std::min(reserved, retention.bytes / 2);
  const auto stays = [&](std::uint64_t number) {
    const auto e = s.summarize_event({number});
    return e && e->number == number && n.event_bytes - e->behind_bytes <= bytes &&
           !retention.has_expired(*e, now_ms);
  };
  // Those that stay are the last ones.
  auto to = std::min(n.next_event, from + most);
  while (from < to) {
    const auto middle = from + (to - from) / 2;
    if (stays(middle))
      to = middle;
    else
      from = middle + 1;
  }
  return from;
}

}  // namespace muster::state
