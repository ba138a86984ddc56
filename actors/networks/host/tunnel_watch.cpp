#include "actors/networks/host/tunnel_watch.hpp"

#include "actors/host/net/programs.hpp"
#include "actors/host/process/process.hpp"
#include "actors/networks/rules/overlay_addresses.hpp"
#include "storage/threads/tasks.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>

namespace muster::networks {

namespace {

using namespace std::chrono_literals;
constexpr auto test_interval = 15s;
constexpr std::uint64_t headers = 28;  ///< IPv4 and ICMP header bytes

/// Pings the address three times, and returns whether any ping was answered.
bool is_answered(const host_net::netns& router, const net::address& address, std::uint64_t bytes) {
  return host_net::run(router, {"ping", "-q", "-c", "3", "-i", "0.2", "-W", "1", "-M", "do", "-s",
                                std::to_string(bytes), address.text()})
      .ok();
}

std::string tunnel_problem(const tunnel_probe& by, const state::member_host& p, bool is_within) {
  const auto& [router, mtu] = by;
  const auto address = hop_address(p.id, 4);
  constexpr std::uint64_t small = 56;
  if (is_answered(router, address, mtu - headers)) return {};
  const bool takes_small = is_answered(router, address, small);
  // Retry the large packet, because the tunnel may have come up only after the first attempt.
  if (takes_small && is_answered(router, address, mtu - headers)) return {};
  if (takes_small)
    return "packets of " + std::to_string(mtu) +
           " bytes are dropped between the members: set bridge.mtu of the networks to " +
           (is_within ? "150" : "70") + " less than the MTU of the links between members";
  return "no UDP response from " + p.tunnel_address->text() + ", port " +
         std::to_string(is_within ? p.wireguard_port() : p.port) +
         ": firewalls between the members must allow this port in both directions";
}

std::map<member_id, std::string> test_tunnels(const tunnel_probes& by,
                                              const std::vector<state::member_host>& members,
                                              member_id self, const std::stop_token& stop) {
  std::map<member_id, std::string> all;
  for (const auto& p : members)
    for (const auto& [is_within, probe] : by)
      if (!stop.stop_requested() && p.id != self && !p.is_witness && p.tunnel_address &&
          all[p.id].empty())
        all[p.id] = tunnel_problem(probe, p, is_within);
  return all;
}

}  // namespace

void tunnel_watch::start_test_if_due(const tunnel_probes& by,
                                     const std::vector<state::member_host>& members,
                                     member_id self) {
  const auto now = std::chrono::steady_clock::now();
  std::set<member_id> online;
  for (const auto& p : members)
    if (!by.empty() && p.tunnel_address) online.insert(p.id);
  if (test_.valid() && test_.has_ended())
    for (const auto& [id, problem] : test_.get()) found_.record(id, test_began_, problem);
  found_.set_online(online, now);
  if (by.empty()) {  // no tunnel is needed
    last_ = {};
    return;
  }
  if (last_ == decltype(last_){}) last_ = now - test_interval + tunnel_results::setup_time;
  if (test_.valid() || now - last_ < test_interval || !host::has_program("ping")) return;
  last_ = test_began_ = now;
  test_ = storage::start_task(
      "tunnel test", [by, members, self, known = found_.problems()](const std::stop_token& stop) {
        auto all = test_tunnels(by, members, self, stop);
        const bool has_new_problem = std::ranges::any_of(all, [&](const auto& one) {
          return !one.second.empty() && (!known.contains(one.first) || known.at(one.first).empty());
        });
        if (!has_new_problem) return all;
        // A member that reboots quickly never counts as offline, but its tunnels need this long.
        storage::pause(test_interval, "a second test of the tunnels", stop);
        return test_tunnels(by, members, self, stop);
      });
}

std::map<member_id, std::string> tunnel_watch::problems() const { return found_.problems(); }

}  // namespace muster::networks
