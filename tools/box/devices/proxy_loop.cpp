#include "tools/box/devices/proxy_loop.hpp"

#include "storage/disk/descriptor.hpp"

#include <array>
#include <cerrno>
#include <chrono>
#include <linux/sockios.h>
#include <list>
#include <optional>
#include <poll.h>
#include <set>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <unordered_map>
#include <utility>

namespace muster::instances {

namespace {

using proxy_clock = std::chrono::steady_clock;

constexpr auto datagram_idle_time_max = std::chrono::seconds(60);
/// For the other peer to take the last bytes of a peer that has reset its connection.
constexpr auto broken_drain_time_max = std::chrono::seconds(30);
constexpr std::size_t datagram_bytes_max = 65'507;
constexpr int transfers_per_turn = 16;
constexpr int clients_per_turn = 64;
constexpr int retry_ms = 10;

/// While this is on, a close resets the connection, also if the proxy is killed. A peer then cannot
/// take an interrupted stream for a complete stream.
void set_reset_on_close(int fd, bool on) {
  const linger how{on ? 1 : 0, 0};
  ::setsockopt(fd, SOL_SOCKET, SO_LINGER, &how, sizeof how);
}

struct proxy_peer {
  int fd = -1;             ///< -1 for a UDP client, and for a service that is not connected yet
  bool has_ended = false;  ///< nothing more is read from this peer
};

struct proxy_flow {
  std::uint64_t id = 0;
  std::size_t listener = 0;
  std::string address;  ///< of a UDP client, as a `sockaddr`
  proxy_peer client;
  proxy_peer service;
  /// The PROXY header, or datagrams for a service that takes a stream. Other bytes stay in the
  /// sender's socket until the receiver has taken them.
  std::string for_service;
  bool is_connected = false;
  bool is_refused = false;
  proxy_clock::time_point active_at;
  std::optional<proxy_clock::time_point> broken_at;
};

class proxy_loop {
public:
  explicit proxy_loop(const proxy_settings& with)
      : with_(with),
        has_datagrams_(with.listens_to_datagrams || with.connects_to_datagrams),
        next_id_(with.listeners.size() + 1),
        udp_clients_(with.listeners.size()) {}

  void run() {
    const auto end_tag = with_.listeners.size();
    for (std::size_t i = 0; i < end_tag; ++i) watch(with_.listeners[i], i, EPOLLIN);
    watch(with_.ends_with, end_tag, EPOLLIN);
    for (std::array<epoll_event, 256> events{};;) {
      const int timeout_ms = !unfinished_.empty()                ? 0
                             : !waiting_.empty()                 ? retry_ms
                             : has_datagrams_ && !flows_.empty() ? 1000
                                                                 : -1;
      const int count = ::epoll_wait(epoll_.fd, events.data(), events.size(), timeout_ms);
      if (count < 0 && errno != EINTR) return;
      now_ = proxy_clock::now();
      auto due = std::exchange(unfinished_, {});
      if (now_ >= retry_at_) {
        due.merge(std::exchange(waiting_, {}));
        retry_at_ = now_ + std::chrono::milliseconds(retry_ms);
      }
      for (int i = 0; i < count; ++i) {
        const auto tag = events[static_cast<std::size_t>(i)].data.u64;
        if (tag == end_tag) return;
        if (tag > end_tag)
          due.insert(tag);
        else
          accept_clients(tag);
      }
      for (const auto id : due)
        if (const auto found = by_id_.find(id); found != by_id_.end()) serve(found->second);
      while (has_datagrams_ && !flows_.empty() &&
             now_ - flows_.front().active_at > datagram_idle_time_max)
        remove(flows_.begin());
    }
  }

private:
  using flow_position = std::list<proxy_flow>::iterator;

  void watch(int fd, std::uint64_t tag, std::uint32_t events) const {
    epoll_event event{};
    event.events = events;
    event.data.u64 = tag;
    ::epoll_ctl(epoll_.fd, EPOLL_CTL_ADD, fd, &event);
  }

  void add_socket(const proxy_flow& flow, int fd, bool is_datagram) const {
    if (!is_datagram) set_reset_on_close(fd, true);
    watch(fd, flow.id, EPOLLIN | EPOLLET | (is_datagram ? 0U : EPOLLOUT));
  }

  /// Drops the longest idle flow if the table is full.
  flow_position add_flow(std::size_t listener) {
    if (flows_.size() >= with_.flows_max) remove(flows_.begin());
    const auto flow = flows_.emplace(flows_.end());
    flow->id = next_id_++;
    flow->listener = listener;
    flow->active_at = now_;
    by_id_[flow->id] = flow;
    return flow;
  }

  void remove(flow_position flow) {
    const bool is_complete = !flow->broken_at || flow->is_refused;
    for (const int fd : {flow->client.fd, flow->service.fd}) {
      if (fd < 0) continue;
      if (is_complete) set_reset_on_close(fd, false);
      ::close(fd);
    }
    udp_clients_[flow->listener].erase(flow->address);
    by_id_.erase(flow->id);
    flows_.erase(flow);
  }

  void mark_active(flow_position flow) {
    flow->active_at = now_;
    flows_.splice(flows_.end(), flows_, flow);
  }

  void accept_clients(std::size_t listener) {
    for (int i = 0; i < clients_per_turn; ++i)
      if (!(with_.listens_to_datagrams ? take_datagram(listener) : take_connection(listener)))
        return;
  }

  /// Returns false if no client is waiting.
  bool take_connection(std::size_t listener) {
    const int fd =
        ::accept4(with_.listeners[listener], nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0) return false;
    if (!has_datagrams_ && flows_.size() >= with_.flows_max) {
      set_reset_on_close(fd, true);
      ::close(fd);
      return true;
    }
    const auto flow = add_flow(listener);
    flow->client.fd = fd;
    flow->for_service = with_.header_for(fd);
    add_socket(*flow, fd, false);
    serve(flow);
    return true;
  }

  /// Returns false if no datagram is waiting. A datagram that the service does not take is dropped.
  bool take_datagram(std::size_t listener) {
    sockaddr_storage from{};
    socklen_t from_bytes = sizeof from;
    const auto bytes = ::recvfrom(with_.listeners[listener], buffer_.data(), buffer_.size(), 0,
                                  reinterpret_cast<sockaddr*>(&from), &from_bytes);
    if (bytes < 0) return false;
    const std::string address(reinterpret_cast<const char*>(&from), from_bytes);
    const auto known = udp_clients_[listener].find(address);
    const bool is_new = known == udp_clients_[listener].end();
    const auto flow = is_new ? add_flow(listener) : known->second;
    if (is_new) udp_clients_[listener][flow->address = address] = flow;
    mark_active(flow);
    if (!with_.connects_to_datagrams) {
      if (flow->for_service.size() < datagram_bytes_max)
        flow->for_service.append(buffer_.data(), static_cast<std::size_t>(bytes));
      serve(flow);
    } else if (connect_service(*flow)) {
      ::send(flow->service.fd, buffer_.data(), static_cast<std::size_t>(bytes), MSG_NOSIGNAL);
    } else {
      remove(flow);
    }
    return true;
  }

  /// Returns whether the connection to the service is established, or has failed in a way that the
  /// next read reports.
  bool connect_service(proxy_flow& flow) {
    if (flow.is_connected) return true;
    if (flow.service.fd < 0) {
      flow.service.fd = with_.connect(flow.listener);
      flow.is_refused = flow.service.fd < 0 && errno != EAGAIN;
      if (flow.service.fd < 0) {
        waiting_.insert(flow.id);
        return false;
      }
      add_socket(flow, flow.service.fd, with_.connects_to_datagrams);
    }
    pollfd ready{flow.service.fd, POLLOUT, 0};
    return flow.is_connected = with_.connects_to_datagrams || ::poll(&ready, 1, 0) > 0;
  }

  void mark_broken(proxy_flow& flow, int error) const {
    flow.is_refused = flow.is_refused || error == ECONNREFUSED;
    if (!flow.broken_at) flow.broken_at = now_;
  }

  /// Sends bytes to a peer, and returns how many the peer has taken, or -1 and errno.
  [[nodiscard]] ssize_t send_to(const proxy_flow& flow, const proxy_peer& to,
                                std::size_t bytes) const {
    if (to.fd >= 0) return ::send(to.fd, buffer_.data(), bytes, MSG_NOSIGNAL);
    return ::sendto(with_.listeners[flow.listener], buffer_.data(), bytes, 0,
                    reinterpret_cast<const sockaddr*>(flow.address.data()),
                    static_cast<socklen_t>(flow.address.size()));
  }

  /// Relays one direction until a socket would block, or other flows must get their turn.
  void relay(flow_position flow, proxy_peer& from, const proxy_peer& to) {
    const bool is_to_service = &to == &flow->service;
    const bool from_datagrams = !is_to_service && with_.connects_to_datagrams;
    const bool to_datagrams =
        is_to_service ? with_.connects_to_datagrams : with_.listens_to_datagrams;
    // Only streams without datagrams have back pressure; a datagram must be read in one piece.
    const int peek = from_datagrams || to_datagrams ? 0 : MSG_PEEK;
    for (int i = 0; i < transfers_per_turn; ++i) {
      if (from.fd < 0 || from.has_ended) return;
      const auto size = to_datagrams && !from_datagrams ? datagram_bytes_max : buffer_.size();
      const auto bytes = ::recv(from.fd, buffer_.data(), size, peek);
      if (bytes < 0 && errno == EAGAIN) return;
      if (bytes < 0) mark_broken(*flow, errno);
      from.has_ended = bytes < 0 || (bytes == 0 && !from_datagrams);
      if (from.has_ended && !flow->broken_at && !to_datagrams) ::shutdown(to.fd, SHUT_WR);
      if (from.has_ended) return;
      mark_active(flow);
      const auto sent = send_to(*flow, to, static_cast<std::size_t>(bytes));
      if (peek != 0 && sent < 0 && errno == EAGAIN) return;
      if (peek != 0 && sent > 0) ::recv(from.fd, buffer_.data(), static_cast<std::size_t>(sent), 0);
      // A stream must not continue behind a gap.
      from.has_ended = !to_datagrams && (peek != 0 ? sent < 0 : sent != bytes);
      if (from.has_ended) mark_broken(*flow, sent < 0 ? errno : 0);
    }
    unfinished_.insert(flow->id);
  }

  /// Returns whether all of `for_service` has been sent.
  bool send_queued(proxy_flow& flow) const {
    if (flow.for_service.empty()) return true;
    const auto sent =
        ::send(flow.service.fd, flow.for_service.data(), flow.for_service.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN) mark_broken(flow, errno);
    if (sent > 0) flow.for_service.erase(0, static_cast<std::size_t>(sent));
    return flow.for_service.empty();
  }

  /// Returns whether a reset would discard no byte that a peer can still take.
  static bool has_delivered_all(const proxy_flow& flow) {
    const auto is_waiting = [](const proxy_peer& from, const proxy_peer& to) {
      int unsent = 0;
      int unread = 0;
      pollfd state{to.fd, 0, 0};
      if (to.fd < 0 || ::poll(&state, 1, 0) > 0) return false;  // that peer is gone
      ::ioctl(to.fd, SIOCOUTQ, &unsent);
      if (!from.has_ended && from.fd >= 0) ::ioctl(from.fd, SIOCINQ, &unread);
      return unsent != 0 || unread != 0;
    };
    return !is_waiting(flow.client, flow.service) && !is_waiting(flow.service, flow.client);
  }

  void serve(flow_position flow) {
    if (connect_service(*flow)) {
      relay(flow, flow->service, flow->client);
      if (send_queued(*flow)) relay(flow, flow->client, flow->service);
    }
    const int ends = int{flow->client.has_ended} + int{flow->service.has_ended};
    const bool is_over = flow->broken_at ? has_delivered_all(*flow) ||
                                               now_ - *flow->broken_at > broken_drain_time_max
                                         : ends >= (has_datagrams_ ? 1 : 2);
    if (is_over || flow->is_refused) return remove(flow);
    if (flow->broken_at) waiting_.insert(flow->id);  // no event reports an empty send queue
  }

  const proxy_settings& with_;
  const bool has_datagrams_;
  const storage::descriptor epoll_{::epoll_create1(EPOLL_CLOEXEC)};
  std::uint64_t next_id_;        ///< lower tags of events belong to the listeners and `ends_with`
  std::list<proxy_flow> flows_;  ///< the longest idle flow comes first
  std::unordered_map<std::uint64_t, flow_position> by_id_;
  std::vector<std::unordered_map<std::string, flow_position>> udp_clients_;  ///< by listener
  std::set<std::uint64_t> unfinished_;  ///< flows that have used up their turn
  std::set<std::uint64_t> waiting_;     ///< flows that are polled every `retry_ms`
  proxy_clock::time_point now_;
  proxy_clock::time_point retry_at_;
  std::vector<char> buffer_ = std::vector<char>(128U << 10);
};

}  // namespace

void run_proxy_loop(const proxy_settings& with) { proxy_loop(with).run(); }

}  // namespace muster::instances
