#include "actors/networks/uplinks/gateway_selector.hpp"

#include "actors/state/networks/uplinks.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::networks {

namespace {

constexpr std::chrono::milliseconds selection_period{100};
constexpr std::chrono::milliseconds idle_selection_period{1000};
/// A member that has just become the leader, or was itself stalled, needs this long to hear from
/// the others.
constexpr std::chrono::milliseconds listening_time_min{300};
/// The time that a new gateway gets to begin contacting the leader.
constexpr std::chrono::milliseconds takeover_time{1500};

}  // namespace

std::chrono::milliseconds gateway_selector::reconcile() {
  const auto me = access_.acting();
  auto uplinks = me ? me->view->all<network>(project_id{}) : std::vector<network>{};
  std::erase_if(uplinks, std::not_fn(net::is_uplink));
  const auto silences = silences_();
  const auto now = clock::now();
  if (!silences || now > due_at_ + listening_time_min) listening_since_ = now;
  std::erase_if(assigned_at_, [&](const auto& one) { return now > one.second + takeover_time; });
  if (now >= listening_since_ + listening_time_min)
    for (const auto& uplink : uplinks) reconcile_uplink(*me->view, uplink, *silences);
  const auto delay = uplinks.empty() ? idle_selection_period : selection_period;
  due_at_ = clock::now() + delay;
  return delay;
}

void gateway_selector::reconcile_uplink(const state_view& s, const network& uplink,
                                        member_silences silences) {
  if (assigned_at_.contains(uplink.head.id)) silences[uplink.gateway] = {};
  const bool is_used = !state::overlays_on(s, uplink).empty();
  const auto next = is_used ? choose_gateway(s, uplink, silences) : member_id{};
  const bool has_warning =
      state::is_raised(s, warning_type::uplink_without_gateway, {}, key_of(uplink));
  if (next == uplink.gateway && has_warning == (is_used && !next)) return;
  const auto written = access_.write(assign_gateway{uplink.head.id, uplink.gateway_term, next});
  assigned_at_[uplink.head.id] = clock::now();
  if (!written)
    access_.log("Failed to assign a gateway to uplink network " + in_quotes(uplink.name) + ": " +
                written.error().detail);
}

}  // namespace muster::networks
