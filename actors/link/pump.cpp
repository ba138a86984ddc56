#include "actors/link/pump.hpp"

#include "actors/link/tls/lost_peer.hpp"
#include "actors/link/tls/tls_stream.hpp"
#include "storage/threads/tasks.hpp"

#include <atomic>
#include <chrono>
#include <linux/sockios.h>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

namespace muster::link {

namespace {

constexpr std::size_t part_bytes = 128u << 10;
constexpr int parts_per_turn = 16;  ///< so that other pairs are served too

/// While this is on, the death of this process resets a TCP connection instead of ending it in
/// order.
void set_reset_on_close(const tls::stream& stream, bool on) {
  const linger how{on ? 1 : 0, 0};
  ::setsockopt(stream.fd(), SOL_SOCKET, SO_LINGER, &how, sizeof how);
}

/// One direction: what was read and not yet written.
struct buffer {
  std::string bytes;
  std::size_t written = 0;
  [[nodiscard]] bool is_empty() const { return written == bytes.size(); }
  void consumed(std::size_t n) {
    written += n;
    if (is_empty()) *this = {};
  }
};

/// One end and what waits to be written to it.
struct side {
  std::shared_ptr<tls::stream> stream;
  buffer waiting;
  bool wants_write = false;
  bool may_have_bytes = true;  ///< false after a read has emptied the socket, until the next event
  std::uint32_t watched_events = EPOLLIN | EPOLLOUT;
  bool has_ended = false;  ///< nothing more comes from it
  bool is_broken = false;  ///< the stream has ended, and bytes may be missing
  /// All bytes of the other side were written, followed by their end unless that side is broken.
  bool was_sent_end = false;
  bool is_closed = false;  ///< accepts no more bytes; the bytes that it has sent can still be read
  bool has_hung_up = false;  ///< reads no longer block, so epoll does not watch the socket

  /// Returns whether the peer has taken the end of the stream and all bytes before the end.
  [[nodiscard]] bool has_received_all() const {
    int unsent = 0;
    return was_sent_end && (::ioctl(stream->fd(), SIOCOUTQ, &unsent) != 0 || unsent == 0);
  }
};

struct pair {
  std::uint64_t id = 0;
  std::string of;
  side ends[2];

  /// Returns whether no more bytes can be delivered. A socket with unsent bytes stays open while
  /// its peer may write, because a write to a closed socket resets the connection.
  [[nodiscard]] bool is_finished() const {
    const auto& [a, b] = ends;
    if (a.is_closed) return b.is_closed || b.has_received_all();
    if (b.is_closed) return a.has_received_all();
    return a.was_sent_end && b.was_sent_end;
  }
};

}  // namespace

struct pump::impl {
  int epoll = ::epoll_create1(EPOLL_CLOEXEC);
  int wake = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  std::atomic<bool> stopping{false};
  std::mutex lock;
  std::map<std::uint64_t, std::shared_ptr<pair>> pairs;  ///< by id
  std::uint64_t next_id = 1;
  std::vector<char> part = std::vector<char>(part_bytes);
  std::set<std::uint64_t> unfinished;  ///< pairs that have used up their turn
  storage::task<> thread;

  // Events carry id * 2, +1 for the second end; 0 is the wake-up.
  void watch(int fd, std::uint64_t tag, std::uint32_t events, int operation) const {
    epoll_event e{};
    e.events = events;
    e.data.u64 = tag;
    ::epoll_ctl(epoll, operation, fd, &e);
  }

  static void close_side(side& end) {
    end.is_closed = true;
    end.waiting = {};
  }

  /// Writes as many bytes as the socket accepts, and returns their number.
  static std::size_t write_to(side& to, std::string_view bytes) {
    to.wants_write = false;
    std::size_t written = 0;
    for (auto got = tls::io::done; got == tls::io::done && written < bytes.size();) {
      std::size_t n = 0;
      got = to.stream->try_write(bytes.data() + written, bytes.size() - written, n);
      written += n;
      to.wants_write = got == tls::io::wants_write;
      if (got == tls::io::closed) close_side(to);
    }
    return written;
  }

  static void drain(side& to) {
    const auto written =
        write_to(to, std::string_view(to.waiting.bytes).substr(to.waiting.written));
    if (!to.is_closed) to.waiting.consumed(written);
  }

  /// Fills `part` as far as the sender has bytes, and returns their number.
  std::size_t read_part(side& from) {
    std::size_t filled = 0;
    while (filled < part.size()) {
      std::size_t n = 0;
      const auto got = from.stream->try_read(part.data() + filled, part.size() - filled, n);
      filled += n;
      // A further read would usually find nothing, and epoll reports the socket again otherwise.
      from.may_have_bytes =
          from.has_hung_up || (got == tls::io::done && from.stream->has_pending());
      if (got == tls::io::done && from.may_have_bytes) continue;
      if (got == tls::io::done) break;
      from.has_ended = got == tls::io::closed || from.has_hung_up;
      from.wants_write = from.wants_write || got == tls::io::wants_write;
      from.is_broken = from.has_ended && from.stream->is_broken();
      if (from.is_broken) close_side(from);
      break;
    }
    return filled;
  }

  /// Copies bytes in one direction, and passes on the end of the stream after the last byte. Bytes
  /// for a closed side are discarded, so that their sender does not block and keeps reading.
  /// Returns whether the turn has ended although the sender may have more bytes.
  bool carry(side& from, side& to) {
    for (int parts = 0; from.may_have_bytes && !from.has_ended && to.waiting.is_empty(); ++parts) {
      if (parts == parts_per_turn) return true;
      const std::string_view bytes(part.data(), read_part(from));
      const auto written = to.is_closed || bytes.empty() ? 0 : write_to(to, bytes);
      if (!to.is_closed) to.waiting.bytes = bytes.substr(written);
    }
    if (from.has_ended && to.waiting.is_empty() && !to.is_closed && !to.was_sent_end) {
      to.was_sent_end = from.is_broken || to.stream->try_end_writing();
      to.wants_write = to.wants_write || !to.was_sent_end;
    }
    return false;
  }

  /// Moves what can be moved; false: the pair is finished.
  bool serve(pair& p) {
    auto& [a, b] = p.ends;
    drain(a);
    drain(b);
    if (carry(a, b)) unfinished.insert(p.id);
    if (carry(b, a)) unfinished.insert(p.id);
    if (p.is_finished()) return false;
    for (std::uint64_t i = 0; i < 2; ++i) {
      auto& end = p.ends[i];
      if (end.has_hung_up) continue;
      const bool may_read = !end.has_ended && p.ends[1 - i].waiting.is_empty();
      const std::uint32_t events = (may_read ? EPOLLIN : 0U) | (end.wants_write ? EPOLLOUT : 0U);
      if (std::exchange(end.watched_events, events) != events)
        watch(end.stream->fd(), p.id * 2 + i, events, EPOLL_CTL_MOD);
    }
    return true;
  }

  void add(std::shared_ptr<tls::stream> a, std::shared_ptr<tls::stream> b, std::string of) {
    auto p = std::make_shared<pair>();
    p->of = std::move(of);
    p->ends[0].stream = std::move(a);
    p->ends[1].stream = std::move(b);
    const std::lock_guard guard(lock);
    if (pairs.size() >= pairs_max) {
      for (auto& end : p->ends) end.stream->reset();
      return;
    }
    for (const auto& end : p->ends) set_reset_on_close(*end.stream, true);
    p->id = next_id++;
    pairs[p->id] = p;
    for (std::uint64_t i = 0; i < 2; ++i)  // EPOLLOUT makes the thread serve the pair at once
      watch(p->ends[i].stream->fd(), p->id * 2 + i, EPOLLIN | EPOLLOUT, EPOLL_CTL_ADD);
  }

  std::shared_ptr<pair> find(std::uint64_t id) {
    const std::lock_guard guard(lock);
    const auto at = pairs.find(id);
    return at == pairs.end() ? nullptr : at->second;
  }

  /// @param is_cut_off whether a peer is lost, or has lost its rights; both streams are then reset
  void finish(std::uint64_t id, bool is_cut_off = false) {
    std::shared_ptr<pair> p;
    {
      const std::lock_guard guard(lock);
      auto node = pairs.extract(id);
      if (node.empty()) return;
      p = std::move(node.mapped());
    }
    const bool is_broken = is_cut_off || p->ends[0].is_broken || p->ends[1].is_broken;
    for (auto& end : p->ends) {
      ::epoll_ctl(epoll, EPOLL_CTL_DEL, end.stream->fd(), nullptr);
      set_reset_on_close(*end.stream, is_broken);
      if (is_broken)
        end.stream->reset();
      else
        end.stream->shutdown();
    }
  }

  /// Removes the pairs whose last bytes have been delivered, or that have lost a peer. No event
  /// reports either.
  void remove_finished() {
    std::vector<std::uint64_t> finished;
    std::vector<std::uint64_t> lost;
    {
      const std::lock_guard guard(lock);
      for (const auto& [id, p] : pairs)
        if (p->is_finished())
          finished.push_back(id);
        else if (tls::has_lost_peer(*p->ends[0].stream) || tls::has_lost_peer(*p->ends[1].stream))
          lost.push_back(id);
    }
    for (const auto id : lost) finish(id, true);
    for (const auto id : finished) finish(id);
  }

  void run() {
    epoll_event events[64];
    auto looked = std::chrono::steady_clock::now();
    while (!stopping) {
      const int n = ::epoll_wait(epoll, events, 64, unfinished.empty() ? 1000 : 0);
      for (const auto id : std::exchange(unfinished, {}))
        if (const auto p = find(id); p && !serve(*p)) finish(id);
      if (const auto now = std::chrono::steady_clock::now();
          now - looked > std::chrono::seconds(1)) {
        looked = now;
        remove_finished();
      }
      for (int i = 0; i < n; ++i) {
        const auto tag = events[i].data.u64;
        if (tag == 0) {
          std::uint64_t ignored = 0;
          (void)!::read(wake, &ignored, sizeof ignored);
          continue;
        }
        const auto p = find(tag / 2);
        if (!p) continue;
        auto& end = p->ends[tag % 2];
        end.may_have_bytes = true;
        if ((events[i].events & (EPOLLHUP | EPOLLERR)) != 0) {  // epoll would repeat this event
          ::epoll_ctl(epoll, EPOLL_CTL_DEL, end.stream->fd(), nullptr);
          end.has_hung_up = true;
          close_side(end);
        }
        if (!serve(*p)) finish(p->id);
      }
    }
  }

  void wake_up() const {
    const std::uint64_t one = 1;
    (void)!::write(wake, &one, sizeof one);
  }
};

pump::pump() : impl_(std::make_unique<impl>()) {
  impl_->watch(impl_->wake, 0, EPOLLIN, EPOLL_CTL_ADD);
  impl_->thread = storage::start_task("stream relay", [this]() noexcept { impl_->run(); });
}

pump::~pump() {
  impl_->stopping = true;
  impl_->wake_up();
  impl_->thread = {};
  for (auto& [id, p] : impl_->pairs)
    for (auto& end : p->ends) end.stream->reset();
  ::close(impl_->epoll);
  ::close(impl_->wake);
}

void pump::join(std::shared_ptr<tls::stream> a, std::shared_ptr<tls::stream> b, std::string of) {
  for (const auto& end : {a, b}) {
    end->limit_queueing();
    end->expect_bulk_data();
  }
  impl_->add(std::move(a), std::move(b), std::move(of));
}

void pump::cut_off(const std::string& fingerprint) {
  std::vector<std::uint64_t> all;
  {
    const std::lock_guard guard(impl_->lock);
    for (const auto& [id, p] : impl_->pairs)
      if (p->of == fingerprint) all.push_back(id);
  }
  for (const auto id : all) impl_->finish(id, true);
}

std::size_t pump::pairs() const {
  const std::lock_guard guard(impl_->lock);
  return impl_->pairs.size();
}

}  // namespace muster::link
