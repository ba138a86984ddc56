#include "actors/networks/uplinks/gateway_choice.hpp"

#include "actors/state/spreads/warnings.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/witnesses.hpp"

namespace muster::networks {

namespace {

/// A gateway contacts the leader four times a second.
constexpr std::chrono::milliseconds gateway_silence_max{800};

}  // namespace

std::string uplink_parent(const network& uplink, member_id on) {
  if (uplink.type == "bridge") return uplink.name;
  const auto own = uplink.across.parts.find(on);
  const auto parent =
      own == uplink.across.parts.end() ? "" : value_in(own->second.config, "parent");
  return parent == "none" ? "" : parent;
}

std::vector<member> gateway_candidates(const state_view& s, const network& uplink) {
  auto all = hosting_members(s);
  const auto is_chassis = [](const member& m) {
    return std::ranges::count(m.roles, "ovn-chassis") != 0;
  };
  if (std::ranges::any_of(all, is_chassis)) std::erase_if(all, std::not_fn(is_chassis));
  std::erase_if(all, [&](const member& m) { return uplink_parent(uplink, m.id()).empty(); });
  return all;
}

member_id choose_gateway(const state_view& s, const network& uplink,
                         const member_silences& silences) {
  auto able = gateway_candidates(s, uplink);
  std::erase_if(able, [&](const member& m) {
    return !silences.contains(m.id()) ||
           state::is_raised(s, warning_type::gateway_unusable, m.id(), key_of(uplink));
  });
  const auto best = std::ranges::min_element(able, {}, [&](const member& m) {
    return std::tuple(silences.at(m.id()) > gateway_silence_max, m.state != member_state::created,
                      m.id() != uplink.gateway);
  });
  return best == able.end() ? member_id{} : best->id();
}

}  // namespace muster::networks
