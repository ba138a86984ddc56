#include "http/server/front_impl.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/threads/thread_cache.hpp"

namespace muster::http {

front_state::handshake_step front_state::shake(const connection& c) const {
  handshake_step step{c.stream->try_handshake()};
  if (step.progress != tls::io::done) return step;
  step.peer = c.peer;
  step.peer.fingerprint = c.stream->fingerprint();
  step.peer.certificate = c.stream->certificate();
  step.is_stranger = with_.is_stranger && with_.is_stranger(step.peer);
  if (!step.is_stranger && with_.shares_of) step.shares = with_.shares_of(step.peer);
  return step;
}

void front_state::advance(const connection_ptr& c) {
  if (!c->is_shaken) {
    give(c, shake(*c));
    // The steps of a handshake run on different threads, whose caches would collect its buffers.
    return storage::release_thread_cache();
  }
  if (request_server::asks_for_upgrade({c->in.data(), c->head_bytes})) return serve_upgrade(c);
  c->must_close = !server_.serve(*c) || stopping_;
  c->head_bytes = 0;
  c->deadline = clock::now() + bounds::idle_time_max;
  give(c, handed_back{});
}

void front_state::write_and_drop(const connection_ptr& c, const response& r) {
  const auto bytes = to_bytes(r, false);
  (void)c->stream->write_all(bytes, clock::now() + std::chrono::seconds(2)).ok();
  c->must_close = true;
  give(c, handed_back{});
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

void front_state::serve_upgrade(const connection_ptr& c) {
  auto parsed = parse_head({c->in.data(), c->head_bytes}, c->peer);
  if (!parsed) return write_and_drop(c, error(parsed.error()));
  auto& r = **parsed;
  const auto protocol = text_rules::lower(r.header("upgrade"));
  if (protocol == "websocket")
    if (auto bad = wrong_key(r)) return write_and_drop(c, *bad);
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
  give(c, upgrade_accepted{answer.session.empty() ? r.header("x-incus-forwarded-username")
                                                  : answer.session});
  c->in.erase(0, c->head_bytes);
  c->head_bytes = 0;
  if (answer.take_websocket) return become_websocket(c, answer, r);
  const auto hello = hello_of(protocol, r);
  if (!c->stream->write_all(hello, clock::now() + bounds::handshake_time_max))
    return give(c, worker_failed{});
  auto stream = c->stream;
  if (c->share_ticket) {  // the stream keeps its place in the share until it is released
    using holder = std::pair<std::shared_ptr<tls::stream>, std::shared_ptr<const void>>;
    stream = {std::make_shared<holder>(c->stream, c->share_ticket), c->stream.get()};
  }
  stream->push_back(std::move(c->in));
  give(c, stream_taken{});
  answer.take_stream(std::move(stream));
}

void front_state::become_websocket(const connection_ptr& c, const upgrade_answer& answer,
                                   request& r) {
  const auto hello = hello_of("websocket", r);
  if (!c->stream->write_all(hello, clock::now() + bounds::handshake_time_max))
    return give(c, worker_failed{});
  const int fd = c->stream->fd();
  auto socket = std::make_shared<websocket>(c->stream, [this, fd] {
    watch(fd, EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLONESHOT, EPOLL_CTL_MOD);
  });
  c->upgraded = socket;
  answer.take_websocket(socket);
  if (!c->in.empty() && !socket->receive_bytes(std::exchange(c->in, {})))
    return give(c, worker_failed{});
  give(c, handed_back{});
}

}  // namespace muster::http
