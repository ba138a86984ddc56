#include "actors/link/tls/kept_streams.hpp"

#include "schemas/basic/limits.hpp"
#include "schemas/basic/metrics.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

namespace muster::tls {

namespace {

/// Much less than a server waits for the next request: none is sent to one that has just left.
constexpr auto kept_for = std::chrono::seconds(20);
constexpr std::size_t kept_max = 16;  ///< for each member

/// Who has vanished without a word since the handshake is noticed as soon as by a dial.
void bound_silence(const stream& one) {
  const unsigned ms = std::chrono::milliseconds(limits::dial_deadline).count();
  ::setsockopt(one.fd(), IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof ms);
}

bool is_quiet(stream& one) {
  pollfd p{one.fd(), POLLIN | POLLRDHUP, 0};
  return ::poll(&p, 1, 0) == 0 && !one.has_pending();
}

}  // namespace

kept_streams::kept_streams() : idle_({kept_for, kept_max, kept_max * limits::members_max}) {}

std::shared_ptr<stream> kept_streams::take(const std::string& to) {
  return idle_.take(to, is_quiet);
}

result<http_response> way::ask(const http_request& request, const http_options& with) {
  counts().member_requests.fetch_add(1, std::memory_order_relaxed);
  bound_silence(*on_);
  auto answer = tls::ask(*on_, request, with);
  if (answer && answer->can_go_on) kept_->keep(to_, on_);
  return answer;
}

void way::give_up() const { on_->shutdown(); }

}  // namespace muster::tls
