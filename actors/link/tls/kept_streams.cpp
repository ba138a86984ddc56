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

/// Who has vanished without a word since is noticed as soon as by a new connection.
void bound_silence(const stream& one) {
  const unsigned ms = std::chrono::milliseconds(limits::dial_deadline).count();
  ::setsockopt(one.fd(), IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof ms);
}

/// A long answer is not waited for over a line that is cut, though the leader may hear both sides.
void probe_while_silent(const stream& one) {
  const int on = 1;
  const int after_s = 10;
  const int every_s = 2;
  const int times = 3;
  ::setsockopt(one.fd(), SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  ::setsockopt(one.fd(), IPPROTO_TCP, TCP_KEEPIDLE, &after_s, sizeof after_s);
  ::setsockopt(one.fd(), IPPROTO_TCP, TCP_KEEPINTVL, &every_s, sizeof every_s);
  ::setsockopt(one.fd(), IPPROTO_TCP, TCP_KEEPCNT, &times, sizeof times);
}

bool is_quiet(stream& one) {
  pollfd p{one.fd(), POLLIN | POLLRDHUP, 0};
  return ::poll(&p, 1, 0) == 0 && !one.has_pending();
}

}  // namespace

std::shared_ptr<stream> kept_streams::take(const std::string& to) {
  const std::lock_guard guard(lock_);
  auto& all = idle_[to];
  while (!all.empty()) {
    auto last = std::move(all.back());
    all.pop_back();
    if (clock::now() - last.since >= kept_for || !is_quiet(*last.one)) continue;
    bound_silence(*last.one);
    return last.one;
  }
  return nullptr;
}

void kept_streams::keep(const std::string& to, std::shared_ptr<stream> one) {
  const auto now = clock::now();
  const std::lock_guard guard(lock_);
  for (auto& [where, all] : idle_)
    std::erase_if(all, [&](const idle& i) { return now - i.since >= kept_for; });
  std::erase_if(idle_, [](const auto& each) { return each.second.empty(); });
  if (auto& all = idle_[to]; all.size() < kept_max) all.push_back({std::move(one), now});
}

result<http_response> way::ask(const http_request& request, const http_options& with) {
  counts().member_requests.fetch_add(1, std::memory_order_relaxed);
  probe_while_silent(*on_);
  auto answer = tls::ask(*on_, request, with);
  if (answer && answer->can_go_on) kept_->keep(to_, on_);
  return answer;
}

void way::give_up() const { on_->shutdown(); }

}  // namespace muster::tls
