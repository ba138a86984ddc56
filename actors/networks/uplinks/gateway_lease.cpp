#include "actors/networks/uplinks/gateway_lease.hpp"

#include "actors/host/net/nftables.hpp"
#include "actors/networks/rules/uplink_rules.hpp"
#include "actors/networks/uplinks/edge.hpp"
#include "actors/networks/uplinks/gateway_choice.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::networks {

namespace {

constexpr std::chrono::milliseconds ticket_lifetime{1500};
/// Covers the kernel's timer resolution, and clocks whose rates differ by 1 %.
constexpr std::chrono::milliseconds ticket_margin{50};
constexpr std::chrono::milliseconds renewal_period{250};
constexpr std::chrono::milliseconds idle_lease_period{1000};
constexpr std::chrono::seconds announcing_time{2};
constexpr std::chrono::seconds port_retry_delay{10};

std::uint32_t ticket_number(std::chrono::steady_clock::time_point created) {
  return static_cast<std::uint32_t>(created.time_since_epoch() / std::chrono::microseconds(1));
}

}  // namespace

std::chrono::milliseconds gateway_lease::reconcile() {
  const auto me = access_.acting();
  if (!me) return idle_lease_period;
  auto uplinks = me->view->all<network>(project_id{});
  std::erase_if(uplinks, std::not_fn(net::is_uplink));
  std::erase_if(failures_, [](const auto& one) { return clock::now() > one.second.first; });
  warning_set found;
  std::set<object_id> own;
  for (const auto& uplink : uplinks) {
    const auto id = uplink.head.id;
    if (std::ranges::count(gateway_candidates(*me->view, uplink), me->self, &member::id) == 0)
      continue;
    const auto parent = failures_.contains(id) ? fail(errc::refused, failures_.at(id).second)
                                               : usable_parent(uplink, me->self);
    if (!parent) found[{warning_type::gateway_unusable, key_of(uplink)}] = parent.error().detail;
    if (!parent || uplink.gateway != me->self || !edge_of(access_.data_dir, id).exists()) continue;
    if (const auto ready = prepare(*me, uplink, *parent))
      own.insert(id);
    else
      give_up(id, ready.error());
  }
  std::erase_if(held_, [&](const auto& one) { return !own.contains(one.first); });
  if (!held_.empty()) renew_all();
  release_others();
  if (may_have_warnings_ || !found.empty()) {
    const auto is_own = [](const warning& stored) {
      return stored.type == warning_type::gateway_unusable;
    };
    may_have_warnings_ =
        !warnings_.report(access_, *me, access_.has_leader(), is_own, found) || !uplinks.empty();
  }
  auto delay = uplinks.empty() ? idle_lease_period
               : held_.empty() ? renewal_period / 2
                               : renewal_period;
  for (const auto& [id, held] : held_)
    if (const auto wait = held.usable_from - clock::now(); wait.count() > 0)
      delay = std::min(delay, std::chrono::ceil<std::chrono::milliseconds>(wait));
  return delay;
}

status gateway_lease::prepare(const acting_member& me, const network& uplink,
                              const host_net::link& parent) {
  const auto id = uplink.head.id;
  if (!held_.contains(id) || held_.at(id).term != uplink.gateway_term)
    held_.insert_or_assign(
        id, held_uplink{uplink_port(edge_of(access_.data_dir, id)), uplink.gateway_term,
                        clock::now() + ticket_lifetime + ticket_margin});
  auto& held = held_.at(id);
  const auto stage = held.port.prepare(me, uplink, parent);
  MUSTER_TRY(stage);
  if (*stage == uplink_port::stage::connected || held.term == 1) held.usable_from = {};
  if (*stage == uplink_port::stage::created) {
    held.next_ticket.reset();
    held.active_until = {};
  }
  if (held.next_ticket || clock::now() < held.usable_from) return ok();
  held.next_ticket = clock::now();
  return host_net::load_ruleset(held.port.edge(),
                                ticket_creation(ticket_number(*held.next_ticket), ticket_lifetime));
}

void gateway_lease::renew_all() {
  const auto confirmed = access_.readable() ? access_.acting() : std::nullopt;
  const auto me = access_.acting();
  const bool is_only_member = me && me->view->all<member>().size() == 1;
  if (!confirmed && is_only_member) return;
  for (auto at = held_.begin(); at != held_.end();) {
    const auto uplink = confirmed ? confirmed->view->row<network>({}, at->first) : std::nullopt;
    const bool is_gateway =
        uplink && uplink->gateway == confirmed->self && uplink->gateway_term == at->second.term;
    const auto renewed = is_gateway ? renew(at->second, *uplink, is_only_member) : ok();
    if (!renewed) give_up(at->first, renewed.error());
    // Without a quorum, the ticket expires by itself, and the next confirmation resumes the
    // traffic.
    const bool may_resume = !confirmed && at->second.active_until != clock::time_point::max();
    at = (is_gateway && renewed) || may_resume ? std::next(at) : held_.erase(at);
  }
}

/// Activates the ticket that was created before the confirmation, and creates the next ticket. The
/// only member of a cluster needs no ticket, so its traffic does not depend on musterd.
status gateway_lease::renew(held_uplink& held, const network& uplink, bool is_only_member) {
  if (!held.next_ticket) return ok();
  const auto now = clock::now();
  if (!is_only_member || held.active_until != clock::time_point::max()) {
    const auto ticket = *std::exchange(held.next_ticket, now);
    const auto commands =
        ticket_activation(is_only_member ? std::nullopt : std::optional(ticket_number(ticket))) +
        ticket_creation(ticket_number(now), ticket_lifetime);
    MUSTER_TRY(host_net::load_ruleset(held.port.edge(), commands));
    if (now > held.active_until) held.announces_until = now + announcing_time;
    held.active_until = is_only_member ? clock::time_point::max() : ticket + ticket_lifetime;
  }
  auto connected = held.port.connect(net::parse_uplink_config(uplink.config));
  return connected && now < held.announces_until ? held.port.announce() : connected;
}

void gateway_lease::release_others() {
  for (const auto& [id, edge] : existing_edges(access_.data_dir))
    if (const auto gone = held_.contains(id) ? ok() : delete_port(edge); !gone)
      give_up(id, gone.error());
}

/// Reports the uplink as unusable for a while, so that the leader chooses another gateway.
void gateway_lease::give_up(object_id uplink, const failure& why) {
  // The edge is removed together with the uplink's last overlay network, which is no fault.
  const auto alone = lock_edges(access_.data_dir);
  if (!alone || edge_of(access_.data_dir, uplink).exists())
    failures_[uplink] = {clock::now() + port_retry_delay,
                         "Failed to connect to the parent interface: " + why.detail};
}

}  // namespace muster::networks
