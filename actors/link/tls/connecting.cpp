#include "actors/link/tls/connecting.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace muster::tls {

namespace {

using connect_clock = std::chrono::steady_clock;
constexpr connect_clock::duration attempt_delay_max = std::chrono::milliseconds(250);

/// Reorders the addresses so that IPv6 and IPv4 alternate. Keeps the resolver's order within each
/// family.
std::vector<const addrinfo*> alternate_families(std::vector<const addrinfo*> addresses) {
  for (auto at = addresses.begin(); at != addresses.end(); ++at) {
    const auto other = std::find_if(at + 1, addresses.end(), [&](const addrinfo* a) {
      return a->ai_family != (*at)->ai_family;
    });
    if (other != addresses.end()) std::rotate(at + 1, other, other + 1);
  }
  return addresses;
}

std::string numeric_host(const addrinfo& address) {
  char host[NI_MAXHOST] = "?";
  ::getnameinfo(address.ai_addr, address.ai_addrlen, host, sizeof host, nullptr, 0, NI_NUMERICHOST);
  return host;
}

/// Concurrent attempts to connect to the addresses of one host. The attempts that lose the race are
/// closed.
class connection_race {
public:
  explicit connection_race(const std::string& host_port) : host_port_(host_port) {}
  ~connection_race() {
    for (const auto& socket : sockets_) ::close(socket.fd);
  }
  connection_race(const connection_race&) = delete;
  connection_race& operator=(const connection_race&) = delete;

  /// Starts a connection attempt to the address. Returns false if the attempt fails at once.
  bool begin(const addrinfo& to) {
    const int fd = ::socket(to.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || (::connect(fd, to.ai_addr, to.ai_addrlen) != 0 && errno != EINPROGRESS)) {
      record_failure(to, errno);
      if (fd >= 0) ::close(fd);
      return false;
    }
    sockets_.push_back({fd, POLLOUT, 0});
    targets_.push_back(&to);
    return true;
  }

  /// Waits until an attempt ends. Returns its socket if it has connected, and -1 otherwise.
  int wait(connect_clock::time_point until) {
    for (auto now = connect_clock::now(); now < until; now = connect_clock::now()) {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - now).count();
      const int ready = ::poll(sockets_.data(), sockets_.size(),
                               static_cast<int>(std::min<std::int64_t>(left, 60'000)));
      for (std::size_t i = 0; ready > 0 && i < sockets_.size(); ++i)
        if (sockets_[i].revents != 0) return finish(i);
    }
    return -1;
  }

  [[nodiscard]] bool is_open() const { return !sockets_.empty(); }

  failure timeout_failure() {
    for (const auto* target : targets_) record_failure(*target, ETIMEDOUT);
    return fail(errc::unavailable, "cannot connect to " + host_port_ + ": " +
                                       (reasons_.empty() ? std::strerror(EACCES) : reasons_));
  }

private:
  int finish(std::size_t i) {
    const int fd = sockets_[i].fd;
    int error = 0;
    socklen_t size = sizeof error;
    if (::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
    if (error != 0) record_failure(*targets_[i], error);
    sockets_.erase(sockets_.begin() + static_cast<std::ptrdiff_t>(i));
    targets_.erase(targets_.begin() + static_cast<std::ptrdiff_t>(i));
    if (error == 0) return fd;
    ::close(fd);
    return -1;
  }

  void record_failure(const addrinfo& to, int error) {
    if (!reasons_.empty()) reasons_ += ", ";
    reasons_ += error == ETIMEDOUT ? "timed out" : std::strerror(error);
    if (const auto host = numeric_host(to); host_port_.find(host) == std::string::npos)
      reasons_ += " at " + host;
  }

  const std::string& host_port_;
  std::vector<pollfd> sockets_;
  std::vector<const addrinfo*> targets_;  ///< the address of each socket in `sockets_`
  std::string reasons_;
};

}  // namespace

result<int> connect_to_first(const std::vector<const addrinfo*>& addresses,
                             const std::string& host_port, connect_clock::time_point deadline) {
  const auto ordered = alternate_families(addresses);
  connection_race race(host_port);
  int fd = -1;
  for (std::size_t i = 0; i < ordered.size() && fd < 0; ++i) {
    if (!race.begin(*ordered[i])) continue;
    const auto now = connect_clock::now();
    const auto share = (deadline - now) / static_cast<int>(ordered.size() - i);
    fd = race.wait(now + std::min(attempt_delay_max, share));
  }
  while (fd < 0 && race.is_open() && connect_clock::now() < deadline) fd = race.wait(deadline);
  if (fd < 0) return race.timeout_failure();
  const int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return fd;
}

}  // namespace muster::tls
