#pragma once
#include "actors/link/dials/dials.hpp"
#include "actors/link/flat.hpp"
#include "actors/link/links.hpp"
#include "schemas/basic/log_lines.hpp"

#include <caf/actor.hpp>
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/io/broker.hpp>

#include <atomic>
#include <deque>

namespace muster::link {

/// What others may see of a link without asking its actor.
struct link_board {
  std::atomic<bool> is_up{false};
  std::atomic<bool> is_wanted{true};  ///< by this side
  std::atomic<bool> is_other{false};  ///< whoever answers there is not that member
  /// It was told that rare beats will do, and has not been heard since that was taken back.
  std::atomic<bool> is_rarely_heard{false};
  std::atomic<bool> is_doubted{false};  ///< the leader has missed it, and it was not heard since
  std::atomic<bool> has_fallen_silent{false};  ///< so the last session has ended
  std::atomic<std::chrono::steady_clock::rep> last_heard{0};
  std::atomic<std::chrono::steady_clock::rep> closed{0};  ///< the last session
  /// When this member last had no session with any of its peers.
  std::atomic<std::chrono::steady_clock::rep> isolated{0};
  std::atomic<std::uint32_t> times_lost{0};  ///< within `losses_told_for`
  std::atomic<std::int64_t> skew_ms{0};
  std::atomic<std::uint32_t> level{0};
  std::atomic<std::uint64_t> run{0};         ///< the member's incarnation in the last session
  std::atomic<std::size_t> queued_bytes{0};  ///< of writes, before they are sent
  std::atomic<std::size_t> unacknowledged_bytes{0};           ///< of the session
  std::atomic<std::chrono::steady_clock::rep> round_trip{0};  ///< of the last heartbeat
};

/// A time on a board.
inline std::chrono::steady_clock::time_point moment_of(
    const std::atomic<std::chrono::steady_clock::rep>& count) {
  return std::chrono::steady_clock::time_point{std::chrono::steady_clock::duration{count.load()}};
}

/// Many links are lost together: those among hubs and those of the leader are made again first.
struct after_loss {
  std::chrono::milliseconds least{};   ///< until it is dialled
  std::chrono::milliseconds spread{};  ///< and any part of this
  std::chrono::milliseconds knock{};   ///< until the side that does not dial asks for it
};

/// All links of a member, as one of them sees them. Thread-safe.
class link_circle {
public:
  virtual ~link_circle() = default;
  [[nodiscard]] virtual codec::presence presence_for(member_id other) const = 0;
  virtual void hear(member_id of, codec::presence theirs) = 0;
  virtual void session_changed(member_id with) = 0;
  virtual void pass_on(member_id from, const codec::link_body& event) = 0;
  /// The session is only kept for a change of the leader, who hears that member now.
  [[nodiscard]] virtual bool is_in_reserve(member_id other) const = 0;
  /// Hubs of a large cluster are few, and dialled before all others.
  [[nodiscard]] virtual bool comes_first(member_id other) const = 0;
  [[nodiscard]] virtual after_loss pause_after_loss(member_id other) const = 0;
};

struct link_settings {
  peer remote;
  link_circle* circle = nullptr;  ///< lives as long as somebody has `with`
  std::shared_ptr<const links_settings> with;
  std::shared_ptr<link_board> board;
  std::shared_ptr<handshake_slots> places;
  std::stop_token stop;
};

// Messages of the link actor.
struct stream_accepted {
  std::shared_ptr<tls::stream> stream;
};
struct stream_dialled {
  std::shared_ptr<tls::stream> stream;  ///< null: there is none
  bool was_reached = true;              ///< somebody was there, and too slow
  bool is_other = false;                ///< or had another certificate
  std::string why{};                    ///< there is none
};
struct stream_closed {
  std::uint64_t number = 0;
};
struct body_to_send {
  std::shared_ptr<const codec::link_body> body;
  std::size_t queued_bytes = 0;  ///< counted in the board
};
struct dial_at_once {};
struct link_tick {
  std::chrono::steady_clock::time_point due;
};
struct place_is_free {};
/// What is wanted of the link, or to be told over it, may be another.
struct look_at_mesh {
  std::chrono::milliseconds crowd{};  ///< many begin to want it: each within this time
};

/// Drives the session to one member: dials or waits, says hello, numbers messages, watches silence.
/// From the remote side it takes (flat, actor) = hello with the handle to answer to, and (flat) = a
/// message.
class link_driver {
public:
  link_driver(caf::io::broker* self, link_settings with);
  ~link_driver();
  void on_tick(std::chrono::steady_clock::time_point due);
  void on_accepted(const std::shared_ptr<tls::stream>& stream);
  void on_dialled(const stream_dialled& m);
  void on_closed(std::uint64_t number);
  void on_remote_down(const caf::actor_addr& who);
  void on_hello(const flat& message, const caf::actor& remote);
  void on_message(const flat& message);
  void on_send(const codec::link_body& body);
  /// What was counted as queued is no more.
  void sent(std::size_t queued_bytes);
  void on_dial_at_once();
  void on_place();
  void on_mesh(std::chrono::milliseconds crowd);
  /// Orders the next tick, unless one comes as soon, or there is nothing to look at.
  void keep_ticking();

private:
  void reach_out();
  void dial();
  void knock();
  [[nodiscard]] std::optional<handshake_slots::time> take_place();
  void tell_presence();
  void set_patient(bool is_patient);
  void take(codec::link_body body);
  [[nodiscard]] bool is_wanted() const;
  void on_failed(bool was_reached);
  void give_place_back();
  [[nodiscard]] bool is_silent(std::chrono::steady_clock::time_point now) const;
  [[nodiscard]] std::chrono::milliseconds tick_period() const;
  std::function<void()> adopt(const std::shared_ptr<tls::stream>& stream);
  void say_hello(const caf::actor& remote, std::uint64_t session);
  void open_session(const caf::actor& remote, std::uint64_t session, const codec::hello& theirs);
  void close_session(const char* why, log_level level = log_level::info);
  void close_stream();
  /// Into the log, once until it is something else.
  void tell(log_level level, const std::string& what);
  void show_window();
  void note_clock(const codec::beat& beat);
  void note_answer(const codec::link_body& body);
  [[nodiscard]] bool dials() const;

  caf::io::broker* self_;
  link_settings with_;
  std::shared_ptr<tls::stream> stream_;  ///< with BASP; null: none
  std::uint64_t stream_number_ = 0;      ///< of the last one
  caf::actor remote_;
  std::unique_ptr<session_window> session_;
  std::uint64_t offered_session_ = 0;  ///< dialler: number in our hello
  incarnation seen_;
  bool dialling_ = false;
  bool is_in_line_ = false;  ///< for a place to dial
  codec::presence said_;     ///< in this session
  bool is_needless_there_ = false;
  bool is_patient_ = false;
  bool is_patient_there_ = false;
  std::chrono::steady_clock::time_point asked_for_until_;  ///< by a knock of the other side
  std::chrono::steady_clock::time_point next_dial_;
  std::chrono::steady_clock::time_point stream_since_;
  std::chrono::steady_clock::time_point next_beat_;
  std::chrono::steady_clock::time_point next_clock_;
  std::chrono::steady_clock::time_point asked_;  ///< the oldest heartbeat without an answer
  std::chrono::steady_clock::time_point next_knock_;
  std::chrono::steady_clock::time_point patient_until_;
  std::optional<std::chrono::steady_clock::time_point> next_tick_;
  /// The last session; the clock may begin with the machine.
  std::chrono::steady_clock::time_point lost_ = std::chrono::steady_clock::time_point::min();
  int turn_percent_ = 0;  ///< of the time in which lost links are made again: then this one is
  std::chrono::steady_clock::time_point held_up_;  ///< until then, at least, was this process
  std::optional<handshake_slots::time> place_;     ///< of the dial under way
  dial_retries retries_;
  std::string told_;
  const std::chrono::steady_clock::time_point created_ = std::chrono::steady_clock::now();
  std::deque<std::chrono::steady_clock::time_point> lost_at_;  ///< sessions
  std::chrono::milliseconds knock_pause_{2000};
};

struct link_state {
  std::unique_ptr<link_driver> drive;
  static inline const char* name = "link";
};

/// A broker that owns no connection, see raft_actor.
caf::behavior link_actor(caf::io::stateful_broker<link_state>* self, link_settings with);

}  // namespace muster::link

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::link::stream_accepted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::link::stream_dialled)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::link::stream_closed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::link::body_to_send)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::link::dial_at_once)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::link::link_tick)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::link::place_is_free)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::link::look_at_mesh)
