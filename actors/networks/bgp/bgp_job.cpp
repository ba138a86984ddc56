#include "actors/networks/bgp/bgp_job.hpp"

#include "actors/networks/bgp/announcements.hpp"
#include "actors/networks/bgp/bird_process.hpp"
#include "actors/networks/warning_types.hpp"
#include "schemas/basic/quotes.hpp"

namespace muster::networks {

namespace {

/// A session that comes up within this time raises no warning.
constexpr std::chrono::seconds session_setup_time{15};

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
    warning_set found{{{bgp_session_down, here}, down_sessions_}};
    auto& message = found[{bgp_not_applied, here}];
    for (const auto& problem : speaker.problems) message += (message.empty() ? "" : " ") + problem;
    const auto is_own = [](const warning& stored) {
      return stored.type == bgp_not_applied || stored.type == bgp_session_down;
    };
    return {.has_run = true,
            .is_reported = warnings_.report(access_, *me, request.may_write, is_own, found)};
  }

private:
  status apply(const acting_member& me, bgp_speaker& speaker) {
    if (speaker.peers.empty()) return bird_.remove();
    const auto routes = announcements_of(*me.view, me.self, access_.data_dir);
    if (auto why = unannounced_route(speaker, routes); !why.empty())
      speaker.problems.push_back(std::move(why));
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
      const auto& remote = *session.peer.remote;
      const auto since = down_since_[remote] = before.try_emplace(remote, now).first->second;
      if (now - since > session_setup_time)
        names +=
            (names.empty() ? "" : ", ") + in_quotes(session.peer.name) + " (" + remote.text() + ")";
    }
    down_sessions_ = names.empty() ? ""
                                   : "There is no session with " + names +
                                         ". Compare the addresses, AS numbers and passwords on "
                                         "both sides, and check that core.bgp_address is free; "
                                         "`muster status` shows the last error";
  }

  const member_access& access_;
  bird_process bird_;
  std::string loaded_;
  std::map<net::address, std::chrono::steady_clock::time_point> down_since_;
  std::string down_sessions_;
  warning_reporter warnings_;
};

}  // namespace

std::unique_ptr<job> make_bgp_job(const member_access& access) {
  return std::make_unique<bgp_job>(access);
}

}  // namespace muster::networks
