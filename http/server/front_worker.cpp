#include "http/server/front_impl.hpp"
#include "schemas/basic/text_rules.hpp"

#include <algorithm>

namespace muster::http {

void front::impl::hand_over(const connection_ptr& c) {
  c->is_busy = true;
  if (c->is_watched) be_watched(c, false);
  auto& pool = c->is_shaken ? pool_ : shakers_;
  const auto work = [this, c] {
    try {
      advance(c);
    } catch (const std::exception&) {  // a library's; the request is over
      drop(c);
    }
  };
  if (!pool.post(work)) drop(c);
}

/// Counts a connection against its client's share with the most room. Returns false if all are
/// full.
bool front::impl::take_share(const connection_ptr& c, const std::vector<connection_share>& shares) {
  if (shares.empty()) return true;
  const std::lock_guard guard(lock_);
  for (auto& [name, tickets] : share_tickets_)
    std::erase_if(tickets, [](const auto& ticket) { return ticket.expired(); });
  std::erase_if(share_tickets_, [](const auto& share) { return share.second.empty(); });
  const auto room_in = [this](const connection_share& share) {
    const auto used = share_tickets_.find(share.name);
    return share.most -
           (used == share_tickets_.end() ? 0 : std::min(share.most, used->second.size()));
  };
  const auto& emptiest =
      *std::max_element(shares.begin(), shares.end(),
                        [&](const auto& a, const auto& b) { return room_in(a) < room_in(b); });
  if (room_in(emptiest) == 0) {
    c->refusal = emptiest.refusal;
    return false;
  }
  c->share_ticket = std::make_shared<const char>();
  share_tickets_[emptiest.name].push_back(c->share_ticket);
  return true;
}

/// Limits the connections of untrusted clients, and those that only wait for their refusal.
bool front::impl::may_stay(const connection_ptr& c) {
  const bool is_stranger = with_.is_stranger && with_.is_stranger(c->peer);
  if (!is_stranger && (!with_.shares_of || take_share(c, with_.shares_of(c->peer)))) return true;
  const auto host = tls::split_address(c->peer.address).first;
  const std::lock_guard guard(lock_);
  const auto at = connections_.find(c->stream->fd());
  if (at == connections_.end() || at->second != c) return false;
  const auto of_one = strangers_of_.find(host);
  if (strangers_ >= bounds::strangers_max ||
      (of_one != strangers_of_.end() && of_one->second >= bounds::strangers_of_one_max))
    return false;
  c->is_stranger = true;
  ++strangers_;
  ++strangers_of_[host];
  return true;
}

/// Moves the connection of a client with a valid token from the untrusted connections to the
/// client's share. Returns the refusal if that share is full.
std::optional<response> front::impl::recognize(const connection_ptr& c, const request& r) {
  const auto shares =
      with_.shares_by_token && !c->is_recognized ? with_.shares_by_token(r) : std::nullopt;
  if (!shares) return std::nullopt;
  if (!take_share(c, *shares)) return error(429, c->refusal);
  c->is_recognized = true;
  const std::lock_guard guard(lock_);
  release_stranger(c);
  return std::nullopt;
}

/// False: not done yet, or over (dropped).
bool front::impl::shake(const connection_ptr& c) {
  if (c->is_shaken) return true;
  const auto got = c->stream->try_handshake();
  if (got == tls::io::closed) {
    drop(c);
    return false;
  }
  if (got != tls::io::done) {
    c->is_busy = false;
    watch(c->stream->fd(),
          (got == tls::io::wants_read ? EPOLLIN : EPOLLOUT) | EPOLLRDHUP | EPOLLONESHOT,
          EPOLL_CTL_MOD);
    return false;
  }
  c->deadline = clock::now() + bounds::head_time_max;
  {
    const std::lock_guard guard(lock_);  // whoever cuts off a certificate looks at all connections
    c->peer.fingerprint = c->stream->fingerprint();
    c->peer.certificate = c->stream->certificate();
    c->is_shaken = true;
  }
  if (may_stay(c)) return true;
  drop(c);
  return false;
}

void front::impl::advance(const connection_ptr& c) {
  const bool was_shaken = c->is_shaken;
  if (!shake(c)) return;
  if (was_shaken) {
    if (request_server::asks_for_upgrade({c->in.data(), c->head_bytes})) return serve_upgrade(c);
    c->must_close = !server_.serve(*c) || stopping_;
    c->head_bytes = 0;
    c->deadline = clock::now() + bounds::idle_time_max;
  }
  give(c, nullptr, nullptr);
}

void front::impl::write_and_drop(const connection_ptr& c, const response& r) {
  const auto bytes = to_bytes(r, false);
  (void)c->stream->write_all(bytes, clock::now() + std::chrono::seconds(2)).ok();
  c->must_close = true;
  give(c, nullptr, nullptr);
}

// --- other protocols

namespace {

/// What a WebSocket needs to be opened.
std::optional<response> wrong_key(const request& r) {
  const auto key = r.header("sec-websocket-key");
  if (!key.empty() && r.header("sec-websocket-version") == "13") return std::nullopt;
  response bad = error(400, "Bad Request");
  bad.content_type = "text/plain; charset=utf-8";
  bad.body = "Bad Request\n";
  bad.headers["Sec-Websocket-Version"] = "13";
  return bad;
}

std::string hello_of(const std::string& protocol, const request& r) {
  const auto key = r.header("sec-websocket-key");
  // spice-html5 asks for this subprotocol, and browsers disconnect unless the server confirms it.
  const bool is_binary = r.header("sec-websocket-protocol") == "binary";
  return "HTTP/1.1 101 Switching Protocols\r\nUpgrade: " + protocol +
         "\r\nConnection: Upgrade\r\n" + (is_binary ? "Sec-WebSocket-Protocol: binary\r\n" : "") +
         (key.empty() ? "" : "Sec-WebSocket-Accept: " + websocket_accept(key) + "\r\n") + "\r\n";
}

}  // namespace

void front::impl::serve_upgrade(const connection_ptr& c) {
  auto parsed = parse_head({c->in.data(), c->head_bytes}, c->peer);
  if (!parsed) return write_and_drop(c, error(parsed.error()));
  auto& r = **parsed;
  const auto protocol = text_rules::lower(r.header("upgrade"));
  if (protocol == "websocket")
    if (auto bad = wrong_key(r)) return write_and_drop(c, *bad);
  if (const auto full = recognize(c, r)) return write_and_drop(c, *full);
  // Only the handler of an authorized request reads a body, so that no worker waits for a stranger.
  r.read_body = [&](const std::function<status(std::string_view)>& take) -> status {
    char part[1024];
    const auto size = units::number(r.header("content-length"), sizeof part);
    if (!size) return fail(errc::bad_request, "The request needs a Content-Length of at most 1024");
    const auto deadline = clock::now() + bounds::handshake_time_max;
    while (c->in.size() < c->head_bytes + *size) {
      const auto received = c->stream->read(part, sizeof part, deadline);
      if (!received || *received == 0)
        return fail(errc::bad_request, "The request's body is incomplete");
      c->in.append(part, *received);
    }
    return take(
        std::string_view(c->in).substr(std::exchange(c->head_bytes, c->head_bytes + *size), *size));
  };
  const auto answer = with_.on_upgrade(protocol, r);
  if (answer.refusal) return write_and_drop(c, *answer.refusal);
  {
    const std::lock_guard guard(lock_);
    c->acts_for = answer.session.empty() ? r.header("x-incus-forwarded-username") : answer.session;
  }
  c->in.erase(0, c->head_bytes);
  c->head_bytes = 0;
  if (answer.take_websocket) return become_websocket(c, answer, r);
  const auto hello = hello_of(protocol, r);
  if (!c->stream->write_all(hello, clock::now() + bounds::handshake_time_max)) return drop(c);
  auto stream = c->stream;
  {
    const std::lock_guard guard(lock_);
    if (c->share_ticket) {  // the stream keeps its place in the share until it is released
      using holder = std::pair<std::shared_ptr<tls::stream>, std::shared_ptr<const void>>;
      stream = {std::make_shared<holder>(c->stream, c->share_ticket), c->stream.get()};
    }
    forget(c);
  }
  stream->push_back(std::move(c->in));
  answer.take_stream(std::move(stream));
}

void front::impl::become_websocket(const connection_ptr& c, const upgrade_answer& answer,
                                   request& r) {
  const auto hello = hello_of("websocket", r);
  if (!c->stream->write_all(hello, clock::now() + bounds::handshake_time_max)) return drop(c);
  const int fd = c->stream->fd();
  auto socket = std::make_shared<websocket>(c->stream, [this, fd] {
    watch(fd, EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLONESHOT, EPOLL_CTL_MOD);
  });
  {
    const std::lock_guard guard(lock_);
    c->upgraded = socket;
  }
  answer.take_websocket(socket);
  if (!c->in.empty() && !socket->receive_bytes(std::exchange(c->in, {}))) return drop(c);
  give(c, nullptr, nullptr);
}

}  // namespace muster::http
