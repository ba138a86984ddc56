#include "actors/link/link_actor.hpp"

#include "actors/link/basp/basp_inject.hpp"
#include "actors/link/tls/tls_stream.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/metrics.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/codec/levels.hpp"
#include "storage/threads/tasks.hpp"

#include <caf/actor_system.hpp>
#include <caf/send.hpp>

#include <exception>
#include <functional>
#include <random>
#include <system_error>

namespace muster::link {

namespace {

/// False: no thread can be had now. What a library throws in it ends it alone.
bool in_background(std::function<void()> work) {
  try {
    storage::start_task("link to a member", std::move(work)).detach();
    return true;
  } catch (const std::system_error&) {
    return false;
  }
}

using steady = std::chrono::steady_clock;
using namespace std::chrono_literals;

constexpr auto tick_every = 200ms;  // while there is no session
constexpr auto look_every = 500ms;  // while there is one
constexpr auto simultaneous_within = 3s;
constexpr auto held_up_after = 1000ms;  // a look that comes so late says that this process stood
constexpr auto knock_after = 2000ms;
/// Failed dials are not logged for so long: a member that joins or starts is not known everywhere.
constexpr auto first_contact_within = 10s;
constexpr auto knock_after_max = 30s;
constexpr auto clock_period = 5000ms;  // a beat that tells the time, whatever else was sent

/// All links of a member look at the same moments: threads wake once for them, not for each.
steady::time_point next_moment(std::chrono::milliseconds period) {
  const auto now = steady::now();
  return now + period - now.time_since_epoch() % period;
}

std::uint64_t random_number() {
  static thread_local std::mt19937_64 engine{std::random_device{}()};
  return engine() | 1;
}

/// Whether it is that message of the log.
template <class Body>
bool is(const codec::link_body& body) {
  const auto* m = std::get_if<raft::message>(&body);
  return m && std::holds_alternative<Body>(m->body);
}

}  // namespace

link_driver::link_driver(caf::io::broker* self, link_settings with)
    : self_(self), with_(std::move(with)), next_knock_(steady::now()) {}

link_driver::~link_driver() {
  if (stream_) stream_->shutdown();
  with_.board->is_up = false;
}

/// How far the other's clock is ahead of ours, or behind.
void link_driver::note_clock(const codec::beat& beat) {
  if (beat.wall_ms != 0) with_.board->skew_ms = static_cast<std::int64_t>(beat.wall_ms - wall_ms());
}

/// Answers come in the order of what they answer.
void link_driver::note_answer(const codec::link_body& body) {
  if (asked_ == steady::time_point{} || !is<raft::heartbeat_response>(body)) return;
  with_.board->round_trip = (steady::now() - std::exchange(asked_, {})).count();
}

bool link_driver::is_silent(steady::time_point now) const {
  return now - std::max({moment_of(with_.board->last_heard), held_up_, patient_until_}) >
         (is_patient_ ? limits::rare_silence_max : limits::link_silence_max);
}

/// Silence counts from the end of the patience, so that is had only with one that was heard since
/// the last.
void link_driver::set_patient(bool is_patient) {
  if (is_patient == is_patient_ || (is_patient && with_.board->is_rarely_heard.exchange(true)))
    return;
  is_patient_ = is_patient;
  if (!is_patient) patient_until_ = steady::now();
}

/// The lower id dials: two members that dial each other at once would close both connections.
bool link_driver::dials() const { return with_.with->hello().member < with_.remote.id; }

bool link_driver::is_wanted() const {
  return with_.board->is_wanted || steady::now() < asked_for_until_;
}

std::chrono::milliseconds link_driver::tick_period() const {
  if (!session_) return tick_every;
  const bool rests =
      is_patient_ && is_patient_there_ && with_.circle->is_in_reserve(with_.remote.id);
  return rests ? limits::rare_beat_period : look_every;
}

/// CAF 0.17.6 does not close the mailbox of a broker that has ended: a message in it must not name
/// the broker as its sender, or both stay for ever.
void link_driver::keep_ticking() {
  if (!(is_wanted() || stream_ || dialling_)) return;
  const auto due = next_moment(tick_period());
  if (next_tick_ && *next_tick_ <= due) return;
  next_tick_ = due;
  caf::delayed_anon_send(caf::actor_cast<caf::actor>(self_), due - steady::now(), link_tick{due});
}

/// What came while this process was held up waits in its sockets: that is nobody's silence. So long
/// as somebody is heard between, this is so each time.
void link_driver::on_tick(steady::time_point due) {
  if (due != next_tick_) return;  // an earlier one has taken its place
  next_tick_.reset();
  const auto now = steady::now();
  if (now - due > held_up_after && held_up_ < moment_of(with_.board->last_heard)) held_up_ = now;
  while (!lost_at_.empty() && now - lost_at_.front() > losses_told_for) lost_at_.pop_front();
  // A member that stalls or is cut off loses all its peers at once, which is not their fault.
  std::erase_if(lost_at_, [isolated = moment_of(with_.board->isolated)](steady::time_point at) {
    return at <= isolated && isolated - at < simultaneous_within;
  });
  with_.board->times_lost = static_cast<std::uint32_t>(lost_at_.size());
  if (session_) {
    with_.board->has_fallen_silent = is_silent(now);
    if (with_.board->has_fallen_silent) return close_session("timed out", log_level::warning);
    set_patient(with_.circle->is_in_reserve(with_.remote.id));
    if (now >= next_beat_ || now >= next_clock_) {
      next_clock_ = now + clock_period;
      on_send(codec::link_body{codec::beat{wall_ms()}});
    }
    return tell_presence();
  }
  if (stream_ && now - stream_since_ > retries_.handshake_timeout()) {
    close_stream();
    on_failed(true);
  }
  reach_out();
}

void link_driver::reach_out() {
  if (stream_ || dialling_ || !is_wanted()) return;
  const auto now = steady::now();
  const auto pause = with_.circle->pause_after_loss(with_.remote.id);
  if (dials()) {
    if (now >= next_dial_ && now >= lost_ + pause.least + pause.spread * turn_percent_ / 100)
      dial();
  } else if (now >= next_knock_ && now >= lost_ + pause.knock) {
    knock();
  }
}

void link_driver::on_mesh(std::chrono::milliseconds crowd) {
  if (session_) return tell_presence();
  if (!with_.board->is_wanted) with_.board->level = 0;  // it may be upgraded unseen
  if (crowd.count() != 0) {
    const auto some = [&] { return crowd * static_cast<int>(random_number() % 1000) / 1000; };
    next_dial_ = steady::now() + some();
    next_knock_ = steady::now() + knock_after + crowd + some();
  }
  reach_out();
}

/// A session ends when both sides have said that they can do without it.
void link_driver::tell_presence() {
  if (!session_ || with_.board->level < levels::fifth) return;
  auto now = with_.circle->presence_for(with_.remote.id);
  now.is_patient = is_patient_;
  if (now.is_needless && is_needless_there_) return close_session("not needed");
  if (now == said_) return;
  const auto sequence = session_->next_sequence();
  on_send(codec::link_body{now});
  if (session_->next_sequence() != sequence) said_ = std::move(now);  // else its window is full
}

/// None: it is told when there may be one, and ticks look again.
std::optional<handshake_slots::time> link_driver::take_place() {
  if (with_.circle->comes_first(with_.remote.id)) return steady::now();
  const auto place = with_.places->take(steady::now());
  if (!place && !std::exchange(is_in_line_, true))
    with_.places->wait([address = self_->address()] {
      if (const auto self = caf::actor_cast<caf::actor>(address))
        caf::anon_send(self, place_is_free{});
    });
  return place;
}

void link_driver::on_place() {
  is_in_line_ = false;
  reach_out();
}

void link_driver::knock() {
  const auto now = steady::now();
  const auto place = take_place();
  if (!place) return;
  knock_pause_ = std::min<std::chrono::milliseconds>(knock_pause_ * 2, knock_after_max);
  next_knock_ = now + knock_pause_ / 2 + std::chrono::milliseconds(random_number() % 1000);
  (void)in_background([with = with_.with, to = with_.remote, places = with_.places, place] {
    with->knock(to);
    places->release(*place);
  });
}

void link_driver::on_dial_at_once() {
  if (session_ || dialling_ || stream_ || !dials()) return;
  asked_for_until_ = steady::now() + limits::dial_deadline;
  dial();
}

/// A connect can take its whole deadline, so each has a thread of its own.
void link_driver::dial() {
  const auto now = steady::now();
  place_ = take_place();
  if (!place_) return;
  dialling_ = true;
  const auto reached_by = now + limits::dial_deadline;
  const dial_patience patience{reached_by, now + retries_.handshake_timeout(), with_.stop};
  auto self = caf::actor_cast<caf::actor>(self_);
  const bool begun = in_background([with = with_.with, to = with_.remote, self, patience] {
    stream_dialled how;
    try {
      if (auto stream = with->dial(to, patience))
        how.stream = *std::move(stream);
      else
        how = {nullptr, stream.error().code == errc::timed_out,
               stream.error().code == errc::forbidden, stream.error().detail};
    } catch (const std::exception& e) {  // a library's: as if nobody had answered
      how.was_reached = false;
      how.why = e.what();
    }
    caf::anon_send(self, how);
  });
  if (!begun) on_dialled({nullptr, false, false, "failed to start a thread for the connection"});
}

void link_driver::on_failed(bool was_reached) {
  retries_.failed(was_reached);
  next_dial_ = steady::now() + retries_.retry_delay(random_number());
}

void link_driver::give_place_back() {
  if (place_) with_.places->release(*std::exchange(place_, std::nullopt));
}

void link_driver::on_dialled(const stream_dialled& m) {
  const auto& stream = m.stream;
  dialling_ = false;
  with_.board->is_other = m.is_other;
  if (!stream || session_ || stream_) give_place_back();
  if (!stream) {
    const bool is_early = !seen_ && steady::now() - created_ < first_contact_within;
    if (!is_early) tell(log_level::info, "failed: " + m.why);
    return on_failed(m.was_reached);
  }
  if (session_ || stream_) return;
  auto on_close = adopt(stream);
  basp_connect(self_, stream, retries_.handshake_timeout(), std::move(on_close),
               [this, number = stream_number_](const caf::actor& remote) {
                 if (number != stream_number_ || !stream_) return;
                 if (!remote) {
                   close_stream();
                   return on_failed(true);
                 }
                 offered_session_ = random_number();
                 say_hello(remote, offered_session_);
               });
}

void link_driver::on_accepted(const std::shared_ptr<tls::stream>& stream) {
  close_session("replaced by a new connection");
  close_stream();
  auto on_close = adopt(stream);
  basp_serve(self_->home_system(), stream, caf::actor_cast<caf::actor>(self_), std::move(on_close));
}

/// From here on this is the link's stream. Gives what is to be called at its end.
std::function<void()> link_driver::adopt(const std::shared_ptr<tls::stream>& stream) {
  stream_ = stream;
  stream_since_ = steady::now();
  return [self = caf::actor_cast<caf::actor>(self_), number = ++stream_number_] {
    caf::anon_send(self, stream_closed{number});
  };
}

void link_driver::say_hello(const caf::actor& remote, std::uint64_t session) {
  codec::link_message m;
  m.session = session;
  m.body = with_.with->hello();
  self_->send(remote, flat{codec::encode(m)}, caf::actor_cast<caf::actor>(self_));
}

/// The acceptor answers with its own hello under the dialler's number; then both are open.
void link_driver::on_hello(const flat& message, const caf::actor& remote) {
  auto m = codec::decode_link_message(message.words);
  if (!m || !std::holds_alternative<codec::hello>(m->body) || !stream_) return;
  const auto& theirs = std::get<codec::hello>(m->body);
  if (dials() && m->session != offered_session_) return;
  const auto own = with_.with->hello();
  if (is_other_epoch(own, theirs) && with_.with->on_other_epoch) {
    with_.with->on_other_epoch(with_.remote, own, theirs);
    if (!dials()) return say_hello(remote, m->session);  // the dialler is to hear why, and ends it
  }
  if (auto good = check_hello(own, theirs, with_.remote.id, seen_); !good) {
    tell(log_level::warning, "was refused: " + good.error().detail);
    close_stream();
    return on_failed(false);
  }
  if (!dials()) say_hello(remote, m->session);
  open_session(remote, m->session, theirs);
}

void link_driver::open_session(const caf::actor& remote, std::uint64_t session,
                               const codec::hello& theirs) {
  close_session("replaced");
  seen_ = theirs.started;
  with_.board->run = theirs.started.value;
  with_.board->level = theirs.level;
  remote_ = remote;
  self_->monitor(remote_);
  session_ = std::make_unique<session_window>(session);
  give_place_back();
  retries_.succeeded();
  if (!told_.empty()) tell(log_level::info, "is up");
  told_.clear();
  knock_pause_ = knock_after;
  with_.board->is_doubted = with_.board->has_fallen_silent = false;
  next_beat_ = steady::now() + limits::link_beat_period;
  with_.board->last_heard = steady::now().time_since_epoch().count();
  with_.board->is_up.store(true, std::memory_order_release);
  counts().sessions_opened.fetch_add(1, std::memory_order_relaxed);
  said_ = {};
  is_needless_there_ = is_patient_there_ = false;
  with_.circle->session_changed(with_.remote.id);
  with_.with->on_session(with_.remote.id, true);
  tell_presence();
}

void link_driver::tell(log_level level, const std::string& what) {
  if (what == std::exchange(told_, what)) return;
  log_line(log_part::server, level, "Connection to member \"" + with_.remote.name + "\" " + what);
}

void link_driver::close_session(const char* why, log_level level) {
  if (!session_) return;
  const bool is_loss = with_.board->is_wanted;
  if (is_loss) tell(level, std::string("ended: ") + why);
  session_.reset();
  set_patient(false);
  with_.board->is_rarely_heard = false;
  asked_ = {};
  with_.board->round_trip = 0;
  show_window();
  self_->demonitor(remote_);
  remote_ = nullptr;
  with_.board->closed = steady::now().time_since_epoch().count();
  if (is_loss)
    lost_at_.push_back(steady::now());
  else
    with_.board->level = 0;
  with_.board->is_up.store(false, std::memory_order_release);
  counts().sessions_closed.fetch_add(1, std::memory_order_relaxed);
  close_stream();
  next_knock_ = steady::now() + knock_after;
  with_.circle->session_changed(with_.remote.id);
  with_.with->on_session(with_.remote.id, false);
  if (!is_loss) return;
  lost_ = steady::now();
  turn_percent_ = static_cast<int>(random_number() % 100);
  caf::delayed_anon_send(caf::actor_cast<caf::actor>(self_), next_dial_ - lost_, look_at_mesh{});
}

void link_driver::close_stream() {
  if (stream_) std::exchange(stream_, nullptr)->shutdown();
  give_place_back();
  next_dial_ = steady::now() + retries_.retry_delay(random_number());
}

void link_driver::on_closed(std::uint64_t number) {
  if (number != stream_number_ || !stream_) return;
  stream_ = nullptr;
  give_place_back();
  if (!session_) return on_failed(false);
  next_dial_ = steady::now();
  close_session("closed");
}

void link_driver::on_remote_down(const caf::actor_addr& who) {
  if (remote_ && remote_.address() == who) close_session("down");
}

void link_driver::on_message(const flat& message) {
  if (!session_) return;
  auto m = codec::decode_link_message(message.words);
  if (!m) return close_session("damaged message");
  if (m->session != session_->number()) return;
  if (!session_->take(*m, message.words.size_bytes())) return close_session("message out of order");
  with_.board->last_heard = steady::now().time_since_epoch().count();
  with_.board->is_rarely_heard = is_patient_;
  with_.board->is_doubted = false;
  take(std::move(m->body));
  show_window();
  if (session_ && session_->owes_acknowledgement()) on_send(codec::link_body{codec::beat{}});
}

void link_driver::take(codec::link_body body) {
  if (const auto* beat = std::get_if<codec::beat>(&body)) return note_clock(*beat);
  if (auto* theirs = std::get_if<codec::presence>(&body)) {
    is_needless_there_ = theirs->is_needless;
    if (std::exchange(is_patient_there_, theirs->is_patient) && !is_patient_there_) {
      next_beat_ = {};
      keep_ticking();
    }
    return with_.circle->hear(with_.remote.id, std::move(*theirs));
  }
  if (auto* event = std::get_if<codec::event_for_all>(&body)) {
    body = codec::operation_event{std::move(event->json)};
    with_.circle->pass_on(with_.remote.id, body);
  }
  if (auto* event = std::get_if<codec::member_event>(&body);
      event && std::exchange(event->is_for_all, false))
    with_.circle->pass_on(with_.remote.id, body);
  note_answer(body);
  with_.with->on_message(with_.remote.id,
                         std::make_shared<const codec::link_body>(std::move(body)));
}

void link_driver::on_send(const codec::link_body& body) {
  if (!session_) return;
  codec::link_message m;
  m.session = session_->number();
  m.acknowledged = session_->received();
  m.sequence = session_->next_sequence();
  m.body = body;
  flat words{codec::encode(m)};
  if (!session_->admit(words.words.size_bytes(), codec::is_for_event_hub(body))) {
    counts().link_messages_dropped.fetch_add(1, std::memory_order_relaxed);
    return;
  }
  counts().link_messages_sent.fetch_add(1, std::memory_order_relaxed);
  show_window();
  session_->acknowledged_now();
  const auto now = steady::now();
  next_beat_ =
      now + (is_patient_there_ ? limits::rare_beat_period - look_every : limits::link_beat_period);
  if (asked_ == steady::time_point{} && is<raft::heartbeat>(body)) asked_ = now;
  self_->send(remote_, std::move(words));
}

void link_driver::sent(std::size_t queued_bytes) { with_.board->queued_bytes -= queued_bytes; }

void link_driver::show_window() {
  with_.board->unacknowledged_bytes = session_ ? session_->unacknowledged_bytes() : 0;
}

caf::behavior link_actor(caf::io::stateful_broker<link_state>* self, link_settings with) {
  self->state.drive = std::make_unique<link_driver>(self, std::move(with));
  auto* drive = self->state.drive.get();
  self->set_down_handler(
      [drive](const caf::down_msg& down) { drive->on_remote_down(down.source); });
  self->set_default_handler([](caf::scheduled_actor*, const caf::message_view&) {
    return caf::result<caf::message>{caf::sec::unexpected_message};
  });
  caf::anon_send(caf::actor_cast<caf::actor>(self), look_at_mesh{});
  return {
      [=](link_tick m) {
        drive->on_tick(m.due);
        drive->keep_ticking();
      },
      [=](const look_at_mesh& m) {
        drive->on_mesh(m.crowd);
        drive->keep_ticking();
      },
      [=](place_is_free) { drive->on_place(); },
      [=](const body_to_send& m) {
        drive->on_send(*m.body);
        drive->sent(m.queued_bytes);
      },
      [=](const flat& m) { drive->on_message(m); },
      [=](const flat& m, const caf::actor& remote) { drive->on_hello(m, remote); },
      [=](const stream_accepted& m) {
        drive->on_accepted(m.stream);
        drive->keep_ticking();
      },
      [=](const stream_dialled& m) { drive->on_dialled(m); },
      [=](const stream_closed& m) { drive->on_closed(m.number); },
      [=](dial_at_once) {
        drive->on_dial_at_once();
        drive->keep_ticking();
      },
  };
}

}  // namespace muster::link
