#pragma once
#include "actors/link/session_core.hpp"
#include "actors/link/topology_core.hpp"
#include "schemas/codec/codec.hpp"

#include <caf/fwd.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

namespace muster::tls {
class stream;
}

namespace muster::link {

/// A member to keep a session with.
struct peer {
  member_id id;
  std::string name;
  std::string address;      ///< host:port
  std::string fingerprint;  ///< of its own server certificate
  bool operator==(const peer&) const = default;
};

constexpr auto losses_told_for = std::chrono::minutes(10);

struct peer_health {
  member_id id;
  bool is_up = false;
  std::chrono::steady_clock::time_point last_heard;
  std::chrono::steady_clock::time_point closed;  ///< when its session was seen to end
  std::uint32_t level = 0;   ///< of its build, as its last hello said; 0: none came
  std::int64_t skew_ms = 0;  ///< how far its clock was ahead of ours when it last told
  /// Of the last heartbeat that the leader has sent; 0: it does not lead.
  std::chrono::steady_clock::duration round_trip{};
  std::size_t queued_bytes = 0;  ///< on their way there
  unsigned times_lost = 0;       ///< sessions, within `losses_told_for`
  bool is_other = false;         ///< whoever answers there has another certificate
  /// No session is wanted: there is no silence to tell of, and both times are now.
  bool is_unlinked = false;
  /// Until then another member that led has heard it, which this one was to hear only rarely.
  std::chrono::steady_clock::time_point vouched{};
};

/// How long a dial may take. Who is reached and does not get on is given more time the next time.
struct dial_patience {
  std::chrono::steady_clock::time_point reached_by;
  std::chrono::steady_clock::time_point done_by;
  std::stop_token stop;  ///< then at once
};

struct links_settings {
  /// What this member says first; asked anew for each session.
  std::function<codec::hello()> hello;
  /// A message of a member, on its link's thread; must not block.
  std::function<void(member_id, std::shared_ptr<const codec::link_body>)> on_message;
  std::function<void(member_id, bool is_up)> on_session;
  /// Connects, authenticates and upgrades to `muster-link`; blocks. @errors errc::timed_out: it was
  /// reached and did not get on
  std::function<result<std::shared_ptr<tls::stream>>(const peer&, const dial_patience&)> dial;
  /// Asks a member to dial this one: for members with a higher id than ours. Blocks, at most
  /// limits::dial_deadline.
  std::function<void(const peer&)> knock;
  /// A member of the same cluster and of another epoch has said hello; must not block.
  std::function<void(const peer&, const codec::hello& own, const codec::hello& theirs)>
      on_other_epoch;
  void* test_port = nullptr;
};

/// The sessions of one member with all others: one link actor a member. Thread-safe.
/// Nothing else touches a remote handle: BASP would buffer without bound and drop silently.
class links {
public:
  links(caf::actor_system& system, links_settings with);
  ~links();
  links(const links&) = delete;
  links& operator=(const links&) = delete;

  /// Links to members that are gone are closed, new ones opened.
  void set_peers(const std::vector<peer>& peers);
  /// Which of them a session is wanted with; until this is said, with all.
  void set_mesh(const topology& next);
  /// An authenticated stream of a member that dialled us. @errors errc::not_found: not a member.
  status accept(member_id from, std::shared_ptr<tls::stream> stream);
  /// A member asks to be dialled now.
  void dial_now(member_id to);
  /// False: there is no session; nothing was sent.
  bool send(member_id to, codec::link_body body);
  /// Whether more than the window allows is on its way to a member, or waits to be.
  [[nodiscard]] bool is_full(member_id to) const;
  /// To every member where somebody listens.
  void tell_listeners(const codec::link_body& event);
  /// Somebody here wants events of the others, from now on and for some minutes.
  void listen();
  /// Others that have a session with this member, or with the leader if none is wanted here.
  [[nodiscard]] std::set<member_id> reachable() const;
  [[nodiscard]] std::vector<peer_health> health() const;
  /// Returns the incarnation of the member's run that has a session here; 0 without a session.
  [[nodiscard]] incarnation run_of(member_id other) const;
  /// Afterwards none of the callbacks runs; a dial under way is cut off, or waited for until
  /// somebody is reached (limits::dial_deadline).
  void stop();

private:
  struct impl;
  std::unique_ptr<impl> impl_;
};

}  // namespace muster::link
