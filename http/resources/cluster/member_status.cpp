#include "http/resources/cluster/member_status.hpp"

#include "actors/node/node.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/intent.hpp"

namespace muster::http {

namespace {

/// As Go writes a duration: 1h2m3s.
std::string duration_text(std::uint64_t seconds) {
  std::string text;
  if (seconds >= 3600) text += std::to_string(seconds / 3600) + "h";
  if (seconds >= 60) text += std::to_string(seconds / 60 % 60) + "m";
  return text + std::to_string(seconds % 60) + "s";
}

std::string without_leader(api& a, node::runtime& r, member_id id) {
  if (a.online().contains(id)) return "Reachable, but the cluster has no leader";
  for (const auto& link : r.peers().health())
    if (link.id == id && link.is_unlinked)
      return "Status unknown: this member has no direct link to that member, and the cluster has "
             "no leader";
  return "Not reachable, and the cluster has no leader";
}

}  // namespace

member_status status_of(api& a, const state_view& s, const member& m) {
  switch (m.state) {
    case member_state::evacuated:
      if (is_lost(m))
        return {"Evacuated",
                "Lost: the member returns to service automatically when it is back online"};
      return {"Evacuated", "Unavailable due to maintenance"};
    case member_state::returned:
      return {
          "Evacuated",
          "Back after a failure: it returns to service by itself once it has stayed up for 30 s"};
    case member_state::evacuating:
      return {"Evacuating", "Unavailable due to maintenance"};
    case member_state::restoring:
      return {"Restoring", "Unavailable due to maintenance"};
    case member_state::created:
      break;
  }
  const auto noted = s.row<member_standing>({}, m.head.id).value_or(member_standing{});
  const auto since = a.server().silent_since_ms(m.id(), noted);
  if (!since) {
    const auto r = a.server().now();
    if (r && !(*r)->has_leader()) return {"Offline", without_leader(a, **r, m.id())};
    if (noted.level != 0 && r && noted.level < (*r)->facts()->level)
      return {"Blocked", "Needs updating to newer version"};
    if (r && m.id() != a.server().self() && !a.online().contains(m.id()))
      return {"Online", "Not reachable now: shown as Offline after cluster.offline_threshold"};
    return {};
  }
  auto when = node::rfc3339(*since).substr(0, 19);
  when[10] = ' ';
  const auto silent_s = (std::max(wall_ms(), *since) - *since + 500) / 1000;
  return {"Offline", "No heartbeat for " + duration_text(silent_s) + " (" + when + " +0000 UTC)"};
}

}  // namespace muster::http
