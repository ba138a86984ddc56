#include "http/server/front_impl.hpp"
#include "http/server/proxy_header.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/metrics.hpp"

#include <array>
#include <sched.h>

namespace muster::http {

namespace {

/// For the rest of a handshake: one of two machines may have much to do.
constexpr std::chrono::seconds handshake_rest_max{30};
constexpr std::chrono::microseconds awake_max{800};
constexpr std::chrono::milliseconds awake_again_after{20};
constexpr std::chrono::duration<int, std::milli> sweep_period{100};
constexpr std::chrono::duration<int, std::milli> idle_timeout{1000};

}  // namespace

void front_state::turn() {
  epoll_event events[128];
  counts().front_turns.fetch_add(1, std::memory_order_relaxed);
  // An event may have set a deadline that the last sweep has not seen.
  const bool is_idle = connections_.empty() || (!has_new_events_ && !is_deadline_near_);
  const int usual_ms = is_idle ? idle_timeout.count() : sweep_period.count();
  int n = std::exchange(has_begun_read_, false) && asked_ == 1 ? stay_awake(events, 128) : 0;
  if (n <= 0) n = ::epoll_wait(epoll_, events, 128, stopping_ ? 20 : usual_ms);
  for (int i = 0; i < n; ++i) on_event(events[i].data.fd, events[i].events);
  take_delivered();
  end_pauses();
  has_new_events_ = has_new_events_ || n > 0;
  if (clock::now() - swept_ < sweep_period) return;
  swept_ = clock::now();
  has_new_events_ = false;
  sweep();
}

/// A quorum nearby confirms a lone read in less time than it takes to sleep and wake. Where it is
/// far away, or the processors have other work, this is seldom tried.
int front_state::stay_awake(epoll_event* events, int most) {
  const auto began = clock::now();
  if (began < sleeps_until_) return 0;
  for (;;) {
    const int n = ::epoll_wait(epoll_, events, most, 0);
    const bool is_late = clock::now() - began > awake_max;
    if (is_late) sleeps_until_ = clock::now() + awake_again_after;
    if (n != 0 || is_late) return n;
    ::sched_yield();
  }
}

/// What a library throws ends the connection, not the loop.
void front_state::guarded(const connection_ptr& c, const std::function<void()>& work) {
  try {
    work();
  } catch (const std::exception&) {
    end_wait(c);
    drop(c);
  }
}

void front_state::on_event(int fd, std::uint32_t events) {
  if (fd == waker_->fd) {
    std::uint64_t ignored = 0;
    (void)!::read(fd, &ignored, sizeof ignored);
    return;
  }
  if (const auto l = listeners_.find(fd); l != listeners_.end()) {
    try {
      accept_all(l->second);
    } catch (const std::exception&) {
      pause(l->second);
    }
    return;
  }
  const auto at = connections_.find(fd);
  if (at == connections_.end() || at->second->is_busy) return;
  const auto c = at->second;
  guarded(c, [&] {
    if (c->socket) return on_socket_event(c, events);
    if (c->lingers) return throw_away(c);
    if (!c->is_shaken) return greet(c, events);
    if (c->asked) {  // what comes now waits for the answer before it
      if (c->waits && (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR))) {
        end_wait(c);
        return drop(c);
      }
      if (c->is_watched) be_watched(c, false);
      return;
    }
    if (!c->out.empty() && !write_out(c)) return;
    serve(c);
  });
}

/// False: it has not said everything yet.
bool front_state::hear_proxy(const connection_ptr& c) const {
  if (!std::exchange(c->is_named, true) && with_.is_proxy &&
      with_.is_proxy(tls::split_address(c->peer.address).first)) {
    const int fd = c->stream->fd();
    std::array<char, proxy_header_bytes_max> seen{};
    const auto n = ::recv(fd, seen.data(), seen.size(), MSG_PEEK | MSG_DONTWAIT);
    const auto said = read_proxy_header({seen.data(), n > 0 ? static_cast<std::size_t>(n) : 0});
    c->is_named = said.what != proxy_header::is::cut && n > 0;
    const int wakes_at = c->is_named ? 1 : static_cast<int>(std::max<ssize_t>(n, 0)) + 1;
    ::setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &wakes_at, sizeof wakes_at);
    if (said.what != proxy_header::is::whole) return c->is_named;
    (void)!::recv(fd, seen.data(), said.bytes, MSG_DONTWAIT);
    if (!said.address.empty()) c->peer.address = said.address;
  }
  return true;
}

/// Until a client's first record is whole, it costs a descriptor and nothing else.
void front_state::greet(const connection_ptr& c, std::uint32_t events) {
  const int fd = c->stream->fd();
  if (c->to_show) {
    if (!hear_proxy(c) || !has_whole_record(fd)) {
      if (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) return drop(c);
      return watch(fd, EPOLLIN | EPOLLRDHUP | EPOLLONESHOT, EPOLL_CTL_MOD);
    }
    c->stream->begin_tls(std::exchange(c->to_show, nullptr)->make_ssl(fd));
    c->deadline = clock::now() + handshake_rest_max;
  }
  hand_over(c);
}

void front_state::sweep() {
  std::vector<connection_ptr> due;
  const auto now = clock::now();
  for (const auto& [fd, c] : connections_)
    if (!c->is_busy && (c->socket || c->deadline < now || c->is_cut)) due.push_back(c);
  for (const auto& c : due) guarded(c, [&] { sweep_one(c, now); });
  is_deadline_near_ =
      std::ranges::any_of(listeners_,
                          [](const auto& l) { return l.second.pauses_until.has_value(); }) ||
      std::ranges::any_of(connections_, [&](const auto& one) {
        const auto& c = *one.second;
        return !c.is_busy && !c.socket && c.deadline < now + idle_timeout;
      });
}

void front_state::sweep_one(const connection_ptr& c, clock::time_point now) {
  if (c->is_cut) return drop(c);
  if (c->socket) {
    if (!c->socket->ping_if_idle(now)) drop(c);
    return;
  }
  if (!c->asked) return drop(c);
  const auto asked = c->asked;
  const auto waits = c->waits;
  end_wait(c);
  if (waits) {
    if (respond(c, safely(waits->at_deadline), asked->trace)) go_on(c);
    return;
  }
  c->must_close = true;
  respond(
      c,
      error(504,
            "the request timed out, and its outcome is unknown; check the result before you retry"),
      asked->trace);
}

/// Whoever waits for something long hears how it is now.
void front_state::answer_waiting() {
  std::vector<connection_ptr> all;
  for (const auto& [fd, c] : connections_)
    if (!c->is_busy && c->asked && c->waits) all.push_back(c);
  for (const auto& c : all) guarded(c, [&] { sweep_one(c, clock::now()); });
}

/// The last answer is out. A connection with unread bytes that is closed at once is reset, and the
/// client loses the answer.
void front_state::say_goodbye(const connection_ptr& c) {
  c->lingers = true;
  c->in.clear();
  c->deadline = clock::now() + bounds::linger_time_max;
  c->stream->end_writing();
  c->is_watched = true;
  watch(c->stream->fd(), EPOLLIN | EPOLLRDHUP, EPOLL_CTL_MOD);
}

void front_state::throw_away(const connection_ptr& c) {
  char part[65536];
  for (int i = 0; i < 16; ++i) {
    std::size_t n = 0;
    const auto got = c->stream->try_read(part, sizeof part, n);
    c->thrown_away += n;
    if (got == tls::io::closed || c->thrown_away > bounds::linger_bytes_max) return drop(c);
    if (got != tls::io::done) return;
  }
}

// --- quick requests

/// Registered once and left so: a connection costs no call a request.
void front_state::be_watched(const connection_ptr& c, bool on) {
  if (on && c->is_watched) return;
  c->is_watched = on;
  const std::uint32_t write = (c->out.empty() ? 0U : EPOLLOUT) | (c->waits ? EPOLLRDHUP : 0U);
  watch(c->stream->fd(), on ? EPOLLIN | EPOLLRDHUP : write | EPOLLONESHOT, EPOLL_CTL_MOD);
}

/// Answers with 429 once the client has begun its request; an earlier answer would get lost.
void front_state::refuse_over_share(const connection_ptr& c) {
  if (c->in.empty() && !read_more(c)) return;
  auto answer = error(429, c->refusal);
  answer.headers["Retry-After"] = "1";
  c->must_close = true;
  respond(c, answer);
}

/// Takes requests until one must be waited for, or others have waited long enough.
void front_state::serve(const connection_ptr& c) {
  if (!c->refusal.empty()) return refuse_over_share(c);
  for (int answered = 0; answered < bounds::requests_a_turn;) {
    auto next = take_quick(*c, with_.is_quick, [&](request& r) {
      if (auto full = recognize(c, r)) return admission{std::move(full)};
      return with_.admit ? with_.admit(r) : admission{};
    });
    switch (next.what) {
      case taken::refused:
        c->must_close = true;
        respond(c, *next.answer);
        return;
      case taken::upgrade:
        if (const auto full = recognize(c, *next.whole)) {
          c->must_close = true;
          respond(c, *full);
          return;
        }
        return hand_over(c);
      case taken::other:
        return hand_over(c);
      case taken::need_more:
        if (!read_more(c)) return;
        continue;
      case taken::quick:
        break;
    }
    ++answered;
    if (!answer_quickly(c, std::move(next.whole))) return;
    if (c->in.empty() && !c->stream->has_pending()) return be_watched(c, true);
  }
  be_watched(c, false);
  give(c, handed_back{});
}

/// After an answer that has gone out.
void front_state::go_on(const connection_ptr& c) {
  if (c->in.empty() && !c->stream->has_pending())
    be_watched(c, true);
  else
    serve(c);
}

/// False: nothing there now, or the connection has ended.
bool front_state::read_more(const connection_ptr& c) {
  char part[16384];
  std::size_t n = 0;
  switch (c->stream->try_read(part, sizeof part, n)) {
    case tls::io::wants_read:
    case tls::io::wants_write:  // TLS 1.2 renegotiation: not offered
      be_watched(c, true);
      return false;
    case tls::io::closed:
      drop(c);
      return false;
    case tls::io::done:
      break;
  }
  if (c->in.empty()) c->deadline = clock::now() + bounds::head_time_max;
  c->in.append(part, n);
  return true;
}

/// False: the answer comes later, or must wait for the socket.
bool front_state::answer_quickly(const connection_ptr& c, std::shared_ptr<request> r) {
  auto answer = safely([&] { return with_.handle(*r); });
  if (!answer.later) counts().requests_took.add(clock::now() - r->arrived);
  if (!answer.later) return respond(c, answer, r->trace);
  c->asked = r;
  ++asked_;
  wait_for(c, r, answer);
  return false;
}

void front_state::wait_for(const connection_ptr& c, const std::shared_ptr<request>& r,
                           response& answer) {
  c->waits = answer.waits;
  c->deadline = c->waits ? c->waits->until : clock::now() + bounds::later_time_max;
  has_begun_read_ = !c->waits && r->method == "GET";
  if (c->waits) be_watched(c, false);  // to hear of a client that goes
  answer.later(
      [this, c, r](std::function<response()> make) { give(c, late_answer{r, std::move(make)}); });
}

void front_state::end_wait(const connection_ptr& c) {
  if (!c->asked) return;
  c->asked = nullptr;
  --asked_;
  if (const auto waits = std::exchange(c->waits, nullptr); waits && waits->on_gone)
    waits->on_gone();
}

void front_state::hand_over(const connection_ptr& c) {
  c->is_busy = true;
  if (c->is_watched) be_watched(c, false);
  auto& pool = c->is_shaken ? pool_ : shakers_;
  const auto work = [this, c] {
    try {
      advance(c);
    } catch (const std::exception&) {  // a library's; the request is over
      give(c, worker_failed{});
    }
  };
  if (!pool.post(work)) drop(c);
}

void front_state::give(const connection_ptr& c, worker_report what) {
  if (delivered_.push({c, std::move(what)}) == 1) wake(*waker_);
}

void front_state::take_delivered() {
  for (const auto& d : delivered_.take())
    guarded(d.to, [&] { std::visit([&](const auto& what) { take(d.to, what); }, d.what); });
}

void front_state::take(const connection_ptr& c, const late_answer& late) {
  if (c->asked != late.of) return;  // answered at its deadline
  const works_for its_request(late.of->trace);
  auto answer = safely(late.make);
  if (answer.later) return wait_for(c, late.of, answer);
  if (!c->waits) counts().requests_took.add(clock::now() - late.of->arrived);
  end_wait(c);
  if (respond(c, answer, late.of->trace)) go_on(c);
}

void front_state::take(const connection_ptr& c, handed_back) {
  c->is_busy = false;
  c->socket = std::exchange(c->upgraded, nullptr);
  if (c->socket) return on_socket_event(c, 0);
  return c->must_close ? say_goodbye(c) : serve(c);
}

void front_state::take(const connection_ptr& c, const handshake_step& step) {
  c->is_busy = false;
  if (step.progress == tls::io::closed) return drop(c);
  if (step.progress != tls::io::done) {
    const std::uint32_t awaited = step.progress == tls::io::wants_read ? EPOLLIN : EPOLLOUT;
    return watch(c->stream->fd(), awaited | EPOLLRDHUP | EPOLLONESHOT, EPOLL_CTL_MOD);
  }
  c->deadline = clock::now() + bounds::head_time_max;
  c->peer = step.peer;
  c->is_shaken = true;
  return may_stay(c, step) ? serve(c) : drop(c);
}

void front_state::take(const connection_ptr& c, const upgrade_accepted& accepted) {
  c->acts_for = accepted.session;
}

void front_state::take(const connection_ptr& c, stream_taken) { forget(c); }

void front_state::take(const connection_ptr& c, worker_failed) { drop(c); }

/// False: the connection is over, or the answer waits for the socket.
bool front_state::respond(const connection_ptr& c, const response& r, const std::string& trace) {
  c->deadline = clock::now() + bounds::body_time_max;
  c->must_close = c->must_close || stopping_;
  c->out = to_bytes(r, !c->must_close, trace);
  return write_out(c);
}

bool front_state::write_out(const connection_ptr& c) {
  std::size_t written = 0;
  while (written < c->out.size()) {
    std::size_t n = 0;
    const auto got = c->stream->try_write(c->out.data() + written, c->out.size() - written, n);
    written += n;
    if (got == tls::io::done) continue;
    c->out.erase(0, written);
    if (got == tls::io::closed)
      drop(c);
    else
      be_watched(c, false);
    return false;
  }
  c->out.clear();
  c->deadline = clock::now() + bounds::idle_time_max;
  if (c->must_close) say_goodbye(c);
  return !c->must_close;
}

void front_state::on_socket_event(const connection_ptr& c, std::uint32_t events) {
  auto& socket = *c->socket;
  const bool is_gone = events & (EPOLLERR | EPOLLHUP);  // what it has sent before is still there
  bool alive = true;
  bool has_more = true;  // no event reports the data that TLS has read ahead
  for (int i = 0; alive && (is_gone || (i < 16 && !socket.is_paused())); ++i) {
    char part[65536];
    std::size_t n = 0;
    const auto got = c->stream->try_read(part, sizeof part, n);
    if (got == tls::io::closed) {
      socket.on_end_of_input();
      alive = false;
    }
    has_more = got == tls::io::done;
    if (!has_more) break;
    alive = socket.receive_bytes({part, n});
  }
  if (is_gone || !socket.write_more() || !alive) return drop(c);
  const auto wanted_events = [&]() -> std::uint32_t {
    const bool reads = !socket.is_paused();
    const bool writes = socket.wants_write() || (reads && has_more);
    return (reads ? EPOLLIN | EPOLLRDHUP : 0U) | (writes ? EPOLLOUT : 0U) | EPOLLONESHOT;
  };
  const auto wanted = wanted_events();
  watch(c->stream->fd(), wanted, EPOLL_CTL_MOD);
  // That call may have overwritten the events that another thread has just asked for.
  if (wanted_events() != wanted)
    watch(c->stream->fd(), EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLONESHOT, EPOLL_CTL_MOD);
}

}  // namespace muster::http
