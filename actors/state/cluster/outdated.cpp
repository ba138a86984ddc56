#include "actors/state/cluster/outdated.hpp"

#include "actors/state/cluster/event_shares.hpp"
#include "actors/state/cluster/kept_events.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/log_rules.hpp"
#include "schemas/codec/levels.hpp"

#include <algorithm>

namespace muster::state {

std::uint64_t end_after(const state_view& s, std::uint64_t life_ms, std::uint64_t now_ms) {
  const bool is_first = s.only<cluster>().value_or(cluster{}).level < levels::second;
  return is_first && life_ms != 0 ? now_ms + life_ms : life_ms;
}

bool is_over(const token& t, std::uint64_t now_ms) {
  return t.expires_ms != 0 && t.expires_ms <= now_ms;
}

bool has_outdated(const state_view& s, std::uint64_t now_ms) {
  const auto tokens = s.all<token>();
  return std::any_of(tokens.begin(), tokens.end(),
                     [&](const token& t) { return is_over(t, now_ms); }) ||
         first_to_stay(transaction(s), now_ms, 1) > kept_in(s).first ||
         has_surplus_events(s, now_ms);
}

outcome handle(transaction& tx, const requestor&, const drop_outdated&) {
  for (const auto& t : tx.all<token>())
    if (is_over(t, tx.stamp_ms())) tx.erase(key_of(t));
  tx.drop_events(first_to_stay(tx, tx.stamp_ms(), log_rules::events_dropped_max));
  return done();
}

}  // namespace muster::state
