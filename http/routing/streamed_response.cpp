#include "http/routing/streamed_response.hpp"

#include "actors/link/tls/https_client.hpp"
#include "actors/node/node.hpp"
#include "actors/rpc/forwarding.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/threads/tasks.hpp"

#include <cstring>
#include <sys/socket.h>

namespace muster::http {

namespace {

/// A thread that writes a body to a socket. The socket's buffer limits how far the thread gets
/// ahead.
class body_producer {
public:
  body_producer(int read_end, int write_end, std::function<status(const part_sink&)> produce,
                const slow_reader_policy& policy)
      : from_(read_end) {
    const auto to = std::make_shared<storage::descriptor>(write_end);
    const auto writer = std::make_shared<spilling_writer>(write_end, policy);
    // A worker whose order has timed out still holds this function.
    const auto write = [to, writer](std::string_view part) { return writer->write(part); };
    producer_ = storage::start_task("body of a response",
                                    [to, writer, write, produce = std::move(produce)] {
                                      auto done = produce(write);
                                      if (done) done = writer->finish();
                                      ::shutdown(to->fd, SHUT_WR);
                                      return done;
                                    });
  }

  /// Waits for bytes. Returns an empty string at the end, or the thread's failure.
  result<std::string> read() {
    std::string part(std::size_t{1} << 18, '\0');
    ssize_t bytes = 0;
    do bytes = ::recv(from_.fd, part.data(), part.size(), 0);
    while (bytes < 0 && errno == EINTR);
    if (bytes < 0)
      return fail(errc::unavailable,
                  std::string("Failed to read the response: ") + std::strerror(errno));
    if (bytes == 0 && producer_.valid()) outcome_ = producer_.get();
    MUSTER_TRY(outcome_);
    part.resize(static_cast<std::size_t>(bytes));
    return part;
  }

private:
  status outcome_ = ok();
  storage::task<status> producer_;  ///< its destructor waits for the thread
  storage::descriptor from_;        ///< is closed first, so that the thread's next write fails
};

/// Copies the status, and the headers that describe the body of a download.
void copy_download_head(const tls::http_response& from, response& to) {
  to.status = from.status;
  if (const auto length = from.headers.find("content-length"); length != from.headers.end())
    to.parts_bytes = units::number(length->second).value_or(0);
  for (const char* name : {"Accept-Ranges", "Content-Range", "Last-Modified"})
    if (const auto value = from.headers.find(text_rules::lower(name)); value != from.headers.end())
      to.headers[name] = value->second;
}

}  // namespace

response streamed_response(std::function<status(const part_sink&)> produce,
                           const slow_reader_policy& policy) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return error(503, std::string("Failed to create a socket: ") + std::strerror(errno));
  const auto producer =
      std::make_shared<body_producer>(ends[0], ends[1], std::move(produce), policy);
  auto first = producer->read();
  if (!first) return error(first.error());
  response out;
  out.content_type = "application/octet-stream";
  out.parts = [producer, next = *std::move(first)]() mutable -> result<std::string> {
    if (next.empty()) return producer->read();
    return std::exchange(next, {});
  };
  return out;
}

response forward_for_stream(api& a, const request& r, member_id to) {
  const auto owner = a.local_member(to);
  if (!owner || r.header("user-agent") == rpc::forwarded_mark)
    return error(503, "The object is being moved to another cluster member: try again");
  tls::http_request ask;
  ask.method = r.method;
  ask.target = r.target;
  ask.body = r.body;
  ask.headers = rpc::forwarded_headers(a.for_whom(r));
  ask.headers["Content-Type"] = "application/json";
  ask.headers["Accept"] = r.header("accept");
  if (const auto range = r.header("range"); !range.empty()) ask.headers["Range"] = range;
  const auto head = std::make_shared<tls::http_response>();  // set before the first bytes
  const auto refusal = std::make_shared<tls::http_response>();
  auto out = streamed_response([&a, ask, owner = *owner, head, refusal](const part_sink& take) {
    auto connection = a.server().way_to(owner, clock::now() + limits::dial_deadline);
    if (!connection) return status(rpc::unreachable(owner.name, connection.error()));
    const rpc::liveness_guard online(a.peers().liveness(), owner.id(),
                                     [&] { connection->give_up(); });
    // The stream has no deadline of its own: it ends with the client, or when the member is
    // offline.
    tls::http_options options{clock::now() + std::chrono::years(1), limits::answer_bytes_max, take};
    options.see_head = [&](const tls::http_response& seen) { *head = seen; };
    auto answer = connection->ask(ask, options);
    if (!answer) return status(answer.error());
    if (head->status != 0) return ok();
    *refusal = *std::move(answer);
    return status(fail(errc::refused, "the member has refused the request"));
  });
  if (out.parts) copy_download_head(*head, out);
  if (out.parts || refusal->status == 0) return out;
  out.status = refusal->status;
  out.body = refusal->body;
  return out;
}

}  // namespace muster::http
