#pragma once
#include "actors/events/exchange/backlog.hpp"
#include "actors/events/exchange/event_routes.hpp"

#include <map>
#include <optional>
#include <vector>

namespace muster::events {

struct exchange_output {
  struct loss {
    member_id origin;
    std::uint64_t events = 0;
  };
  std::vector<std::pair<member_id, codec::link_body>> messages;
  std::vector<blob> events;  ///< of other members, for the listeners on this member
  std::vector<loss> losses;  ///< events that no backlog had any more
};

/// Exchanges the events that the Raft log does not carry with the other members. Does no I/O.
///
/// Each member numbers its own events. A receiver subscribes either to every member, or to one
/// relay for the events of all. A subscription names the last event that the receiver has of each
/// origin, and lasts as long as the session. After a lost session, the receiver subscribes
/// elsewhere and continues there, so each event arrives once and in the order of its origin.
class exchange_core {
public:
  /// A source sends no further events while this much is unconfirmed.
  static constexpr std::size_t window_bytes = 1u << 20;
  /// Listeners renew their interest each minute.
  static constexpr std::chrono::seconds interest_lasts{150};

  /// @param run a random number, which tells this run's events from those of earlier runs
  exchange_core(member_id self, std::uint64_t run) : last_own_{self, run, 0} {}

  void publish(blob event, time_point now);
  void receive(member_id from, const codec::link_body& body, time_point now);
  /// A client on this member has wanted the events of other members since this time.
  void listen(time_point since);
  /// A session has ended or was replaced, and the subscriptions in both directions with it.
  void reset_session(member_id peer);
  void set_routes(event_routes routes, time_point now);
  /// Returns what is due after the calls so far.
  exchange_output take_output(time_point now);

  [[nodiscard]] member_id relay() const { return routes_.relay; }
  [[nodiscard]] std::size_t source_count() const { return sources_.size(); }
  [[nodiscard]] std::size_t subscriber_count() const { return subscribers_.size(); }

private:
  using stream_id = std::pair<member_id, std::uint64_t>;  ///< an origin, and its run
  struct stream {
    std::uint64_t last_sequence = 0;
    time_point last_received;
    bool is_followed = false;  ///< the listeners here expect every later event
  };
  struct source {
    std::uint64_t subscription = 0;
    bool is_relay = false;
    /// The members that a relay gets events from; empty until the relay has answered.
    std::vector<member_id> origins{};
    std::size_t unconfirmed_bytes = 0;
  };
  struct subscriber {
    std::uint64_t subscription = 0;
    bool wants_all = false;
    std::map<stream_id, std::uint64_t> has_up_to{};  ///< when it subscribed
    std::uint64_t next_index = 0;                    ///< in the backlog
    std::size_t unconfirmed_bytes = 0;
    std::vector<member_id> told_origins{};
    std::size_t told_positions = 0;  ///< how many the last `send_positions` had
  };

  void on_subscription(member_id from, const codec::event_subscription& message);
  void on_batch(member_id from, const codec::event_batch& batch, time_point now);
  void accept(const codec::numbered_event& received, time_point now);
  void keep(backlog::entry added);
  void update_listening(time_point now);
  /// Returns the members to subscribe to, and for each whether it is to send the events of all.
  [[nodiscard]] std::map<member_id, bool> wanted_sources() const;
  void update_sources();
  [[nodiscard]] std::vector<member_id> direct_origins() const;
  void send_due_events(member_id to, subscriber& reader, time_point now);
  void send_positions(member_id to, subscriber& reader);

  codec::event_position last_own_;
  event_routes routes_{.is_on_demand = true};
  backlog backlog_;
  std::map<stream_id, stream> streams_;
  std::map<member_id, source> sources_;
  std::map<member_id, subscriber> subscribers_;
  std::uint64_t last_subscription_ = 0;
  std::optional<time_point> listens_since_;
  time_point interest_until_ = time_point::min();
  exchange_output output_;
};

}  // namespace muster::events
