#include "actors/networks/bgp/bgp_job.hpp"

#include "actors/host/net/links.hpp"
#include "actors/host/net/neighbour_discovery.hpp"
#include "actors/networks/bgp/announcements.hpp"
#include "actors/networks/bgp/bird_process.hpp"
#include "actors/networks/isolation_watch.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/problems/warning_types.hpp"

#include <net/if.h>

namespace muster::networks {

namespace {

/// A session that comes up within this time raises no warning.
constexpr std::chrono::seconds session_setup_time{15};

std::optional<net::address> link_local_address(const std::string& interface) {
  const auto index = ::if_nametoindex(interface.c_str());
  if (const auto all = host_net::addresses({}))
    for (const auto& one : *all)
      if (one.link_index == index && net::range::parse("fe80::/10")->contains(one.value.host))
        return one.value.host;
  return std::nullopt;
}

class bgp_job final : public job {
public:
  explicit bgp_job(const member_access& access) : access_(access), bird_(access.data_dir) {}

  job_result run(const job_request& request) override {
    // A fenced member's guard has killed BIRD. The lease is checked first, so that the cluster
    // state is at least as new as the lease.
    const bool may_announce = request.is_confirmed && !access_.is_fenced();
    const auto me = access_.acting();
    if (!me && access_.is_removed())
      if (const auto gone = bird_.remove(); !gone)
        access_.log("Failed to stop BGP: " + gone.error().detail);
    if (!me || !may_announce) return {.is_reported = me.has_value()};
    auto speaker = bgp_speaker_of(*me->view, me->self);
    if (const auto done = apply(*me, speaker); !done)
      speaker.problems.push_back(done.error().detail + ".");
    if (request.is_periodic || speaker.peers.empty()) check_sessions(speaker);
    const row_key here{table::member, {}, {me->self.value}};
    warning_set found{{{warning_type::bgp_session_down, here}, down_sessions_}};
    auto& message = found[{warning_type::bgp_not_applied, here}];
    for (const auto& problem : speaker.problems) message += (message.empty() ? "" : " ") + problem;
    const auto is_own = [](const warning& stored) {
      return stored.type == warning_type::bgp_not_applied ||
             stored.type == warning_type::bgp_session_down;
    };
    return {.has_run = true,
            .is_reported = warnings_.report(access_, *me, request.may_write, is_own, found)};
  }

private:
  /// Sets the address of each unnumbered peer to that of the only neighbour on its interface. An
  /// established session keeps its peer.
  void discover_peers(bgp_speaker& speaker) {
    for (auto& peer : speaker.peers) {
      if (!peer.interface) continue;
      const auto& name = peer.interface->text();
      const auto own = link_local_address(name);
      if (!own) {
        speaker.problems.push_back(
            "The BGP interface " + in_quotes(name) +
            " has no IPv6 link-local address: bring it up, with IPv6 enabled.");
        continue;
      }
      speaker.link_addresses[name] = *own;
      if (const auto known = discovered_.find(name); known != discovered_.end())
        peer.remote = known->second;
      if (peer.remote && !down_since_.contains(name)) continue;
      const auto found = host_net::link_local_neighbours(name);
      if (found && found->size() == 1)
        peer.remote = discovered_[name] = *found->begin();
      else if (!found || !found->empty())
        speaker.problems.push_back(
            "Cannot discover the BGP peer on " + in_quotes(name) + ": " +
            (found ? "the link has several neighbours, so set the peer's address instead"
                   : found.error().detail) +
            ".");
    }
  }

  status apply(const acting_member& me, bgp_speaker& speaker) {
    if (speaker.peers.empty()) return bird_.remove();
    discover_peers(speaker);
    const auto routes = announcements_of(*me.view, me.self, access_.data_dir);
    if (auto why = unannounced_route(speaker, routes); !why.empty())
      speaker.problems.push_back(std::move(why));
    speaker.is_last_resort = isolation_.should_yield(access_, me);
    const auto config = bird_config(speaker, routes);
    if (config == loaded_ && bird_.is_running()) return ok();
    auto done = bird_.load(config);
    loaded_ = done ? config : "";
    return done;
  }

  void check_sessions(const bgp_speaker& speaker) {
    const auto now = std::chrono::steady_clock::now();
    auto before = std::exchange(down_since_, {});
    std::string names;
    for (const auto& session : bird_.sessions(speaker)) {
      if (session.is_established()) continue;
      // BIRD tries to listen again only when its configuration is reloaded.
      if (session.reason.find("No listening socket") != std::string::npos) loaded_.clear();
      const auto remote = session.peer.endpoint();
      const auto since = down_since_[remote] = before.try_emplace(remote, now).first->second;
      if (now - since > session_setup_time)
        names += (names.empty() ? "" : ", ") + in_quotes(session.peer.name) + " (" + remote + ")";
    }
    down_sessions_ = names.empty() ? ""
                                   : "There is no session with " + names +
                                         ". Compare the addresses, AS numbers and passwords on "
                                         "both sides, and check that core.bgp_address is free; "
                                         "`muster status` shows the last error";
  }

  const member_access& access_;
  bird_process bird_;
  isolation_watch isolation_;
  std::string loaded_;
  std::map<std::string, net::address> discovered_;  ///< the unnumbered peers, by interface
  std::map<std::string, std::chrono::steady_clock::time_point> down_since_;
  std::string down_sessions_;
  warning_reporter warnings_;
};

}  // namespace

std::unique_ptr<job> make_bgp_job(const member_access& access) {
  return std::make_unique<bgp_job>(access);
}

}  // namespace muster::networks
