#include "http/server/front_impl.hpp"

#include <algorithm>
#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/resource.h>

namespace muster::http {

namespace {

/// At a unix socket for everybody: they use descriptors of the same process as all others.
constexpr std::size_t local_strangers_max = 128;

/// Both ends of a connection may be gone without a word.
void keep_alive(int fd) {
  const auto set = [fd](int level, int name, int value) {
    ::setsockopt(fd, level, name, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 30);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 10);
  set(IPPROTO_TCP, TCP_KEEPCNT, 3);
}

}  // namespace

std::size_t connections_max() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY)
    return bounds::connections_max;
  const auto all = static_cast<std::size_t>(limit.rlim_cur);
  const auto left = all > 2 * bounds::descriptors_kept ? all - bounds::descriptors_kept : all / 2;
  return std::min(left, bounds::connections_max);
}

response safely(const std::function<response()>& make) {
  try {
    return make();
  } catch (const std::exception& e) {
    return error(500, std::string("Internal error: ") + e.what());
  }
}

void wake(const storage::descriptor& waker) {
  const std::uint64_t one = 1;
  (void)!::write(waker.fd, &one, sizeof one);
}

front_state::front_state(front_settings with)
    : with_(std::move(with)),
      server_(with_),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      waker_(std::make_shared<const storage::descriptor>(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK))),
      spare_(::open("/dev/null", O_RDONLY | O_CLOEXEC)),
      pool_(bounds::workers_min, bounds::workers_max, bounds::tasks_waiting_max),
      shakers_(1, bounds::shakers_max, bounds::tasks_waiting_max) {
  watch(waker_->fd, EPOLLIN, EPOLL_CTL_ADD);
}

front_state::~front_state() {
  ::close(epoll_);
  if (spare_ >= 0) ::close(spare_);
}

string_map front_state::facts() const {
  return {{"listeners", std::to_string(listeners_.size())},
          {"connections", std::to_string(connections_.size())},
          {"untrusted connections", std::to_string(strangers_)},
          {"waiting requests", std::to_string(asked_)},
          {"workers", std::to_string(pool_.threads())}};
}

void front_state::add(listener added) {
  const int fd = added.fd;
  listeners_[fd] = std::move(added);
  watch(fd, EPOLLIN, EPOLL_CTL_ADD);
}

void front_state::stop_listening(const std::string& host_port) {
  for (auto at = listeners_.begin(); at != listeners_.end(); ++at) {
    if (at->second.address != host_port) continue;
    ::epoll_ctl(epoll_, EPOLL_CTL_DEL, at->first, nullptr);
    listeners_.erase(at);
    return;
  }
}

void front_state::accept_all(const listener& l) {
  for (int i = 0; i < 64; ++i) {
    sockaddr_storage from{};
    socklen_t size = sizeof from;
    const int fd =
        ::accept4(l.fd, reinterpret_cast<sockaddr*>(&from), &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= 0) {
      if (!add_connection(fd, l, from)) return;
      continue;
    }
    if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) pause(l);
    return;
  }
}

/// Who has waited longest for its handshake; null: nobody does.
connection_ptr front_state::take_oldest_newcomer() {
  while (!newcomers_.empty()) {
    const auto c = newcomers_.front().lock();
    newcomers_.pop_front();
    if (c && !c->is_busy && !c->is_shaken) return c;
  }
  return nullptr;
}

/// Those in front who have shaken hands or gone leave the row, which would keep their memory.
void front_state::add_newcomer(const connection_ptr& c) {
  while (!newcomers_.empty()) {
    const auto first = newcomers_.front().lock();
    if (first && (first->is_busy || !first->is_shaken)) break;
    newcomers_.pop_front();
  }
  newcomers_.push_back(c);
  if (newcomers_.size() > connections_max_) newcomers_.pop_front();
}

/// Of those who have no request under way, who takes longest.
connection_ptr front_state::slowest_idle() const {
  connection_ptr slowest;
  for (const auto& [fd, c] : connections_) {
    const bool is_idle = !c->is_busy && !c->asked && !c->socket && c->out.empty();
    if (is_idle && (!slowest || c->deadline < slowest->deadline)) slowest = c;
  }
  return slowest;
}

/// Somebody gives way, first of all who has not shaken hands: it may be anybody. False: all have
/// asked for something.
bool front_state::make_room(std::size_t most) {
  if (connections_.size() < most) return true;
  auto leaves = take_oldest_newcomer();
  if (!leaves) leaves = slowest_idle();
  if (leaves) drop(leaves);
  return leaves != nullptr;
}

/// Closes the oldest connection of the largest group if all connections for strangers at the unix
/// socket are in use. Returns false if none could be closed.
bool front_state::make_room_among_groups() {
  connection_ptr oldest;
  if (connections_.size() < local_strangers_max) return true;
  std::map<std::string_view, std::size_t> sizes;
  for (const auto& [fd, c] : connections_) ++sizes[c->group];
  for (const auto& [fd, c] : connections_) {
    if (c->is_busy) continue;
    if (!oldest || sizes[c->group] > sizes[oldest->group] ||
        (c->group == oldest->group && c->deadline < oldest->deadline))
      oldest = c;
  }
  if (!oldest) return false;
  end_wait(oldest);
  drop(oldest);
  return true;
}

/// False: no more now.
bool front_state::add_connection(int fd, const listener& l, const sockaddr_storage& from) {
  if (l.shown) keep_alive(fd);
  auto c = std::make_shared<connection>(std::make_shared<tls::stream>(fd, nullptr));
  c->to_show = l.shown;
  c->peer.is_unix = !l.shown;
  c->is_shaken = !l.shown;
  c->peer.address = address_of(from);
  c->peer.only_metrics = l.only_metrics;
  if (!l.shown) {
    ucred who{};
    socklen_t who_size = sizeof who;
    if (::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &who_size) == 0) {
      c->peer.uid = who.uid;
      c->peer.pid = who.pid;
    }
  }
  // Who is known at a unix socket must be let in.
  const bool is_bounded = l.shown || (with_.is_stranger && with_.is_stranger(c->peer));
  if (is_bounded && !l.shown && with_.group_of) {
    c->group = with_.group_of(c->peer);
    if (!make_room_among_groups()) return true;
  } else if (is_bounded && !make_room(l.shown ? connections_max_ : local_strangers_max)) {
    return true;
  }
  c->deadline = clock::now() + (l.shown ? bounds::handshake_time_max : bounds::idle_time_max);
  if (l.shown) add_newcomer(c);
  connections_[fd] = c;
  watch(fd, EPOLLIN | EPOLLRDHUP | EPOLLONESHOT, EPOLL_CTL_ADD);
  return true;
}

/// No descriptor is left: who waits first hears so, and the listener is not looked at for a moment.
void front_state::pause(const listener& l) {
  if (spare_ >= 0) {
    ::close(spare_);
    const int fd = ::accept4(l.fd, nullptr, nullptr, SOCK_CLOEXEC);
    if (fd >= 0) ::close(fd);
    spare_ = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  }
  if (const auto at = listeners_.find(l.fd); at != listeners_.end()) {
    at->second.pauses_until = clock::now() + bounds::accept_pause;
    watch(l.fd, 0, EPOLL_CTL_MOD);
  }
}

void front_state::end_pauses() {
  const auto now = clock::now();
  for (auto& [fd, l] : listeners_) {
    if (!l.pauses_until || *l.pauses_until > now) continue;
    l.pauses_until.reset();
    watch(fd, EPOLLIN, EPOLL_CTL_MOD);
  }
}

/// Counts a connection against its client's share with the most room. Returns false if all are
/// full.
bool front_state::take_share(const connection_ptr& c, const std::vector<connection_share>& shares) {
  if (shares.empty()) return true;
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
bool front_state::may_stay(const connection_ptr& c, const handshake_step& shaken) {
  if (!shaken.is_stranger && take_share(c, shaken.shares)) return true;
  const auto host = tls::split_address(c->peer.address).first;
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
std::optional<response> front_state::recognize(const connection_ptr& c, const request& r) {
  const auto shares =
      with_.shares_by_token && !c->is_recognized ? with_.shares_by_token(r) : std::nullopt;
  if (!shares) return std::nullopt;
  if (!take_share(c, *shares)) return error(429, c->refusal);
  c->is_recognized = true;
  release_stranger(c);
  return std::nullopt;
}

void front_state::close_connections_of(const std::string& fingerprint, link::cutoff when) {
  if (!workers_stop_since_) take_delivered();  // handshakes and upgrades that have just ended
  for (const auto& [fd, c] : connections_)
    if (c->is_shaken && (c->peer.fingerprint == fingerprint || c->acts_for == fingerprint)) {
      c->is_cut = true;
      if (when == link::cutoff::at_once) c->has_lost_rights = true;
      if (!c->is_busy || !c->acts_for.empty()) c->stream->shutdown();
    }
}

void front_state::forget(const connection_ptr& c) {
  connections_.erase(c->stream->fd());
  ::epoll_ctl(epoll_, EPOLL_CTL_DEL, c->stream->fd(), nullptr);
  c->share_ticket.reset();
  release_stranger(c);
}

void front_state::release_stranger(const connection_ptr& c) {
  if (!c->is_stranger) return;
  c->is_stranger = false;
  --strangers_;
  const auto host = tls::split_address(c->peer.address).first;
  if (const auto at = strangers_of_.find(host); at != strangers_of_.end() && --at->second == 0)
    strangers_of_.erase(at);
}

void front_state::drop(const connection_ptr& c) {
  auto at = connections_.find(c->stream->fd());
  if (at == connections_.end() || at->second != c) return;
  forget(c);
  c->stream->shutdown();
  if (c->socket) c->socket->on_closed();
  if (c->upgraded) c->upgraded->on_closed();
}

void front_state::begin_stop() {
  if (stopping_.exchange(true)) return;
  stop_by_ = clock::now() + bounds::stop_time_max;
  answer_waiting();
}

bool front_state::is_drained() const {
  return stopping_ && (asked_ == 0 || stop_by_ < clock::now());
}

bool front_state::continue_stop() {
  const auto now = clock::now();
  if (!workers_stop_since_) {
    workers_stop_since_ = now;
    for (const auto& c : all_connections())
      if (!c->is_busy) drop(c);
  }
  const auto waited = now - *workers_stop_since_;
  if (waited > bounds::stop_time_max)
    for (const auto& c : all_connections()) c->stream->shutdown();  // who waits for their bytes
  const auto step_end = now + std::chrono::milliseconds(10);
  const bool have_shakers_ended = shakers_.stop(step_end);
  const bool have_all_ended = pool_.stop(step_end) && have_shakers_ended;
  for (const auto& d : delivered_.take())
    if (std::holds_alternative<stream_taken>(d.what)) forget(d.to);
  if (!have_all_ended && waited < std::chrono::milliseconds(bounds::stop_time_max) * 3 / 2)
    return true;
  delivered_.close();
  if (have_all_ended)  // else the workers still own their connections
    for (const auto& c : all_connections()) drop(c);
  return false;
}

std::vector<connection_ptr> front_state::all_connections() const {
  std::vector<connection_ptr> all;
  all.reserve(connections_.size());
  for (const auto& [fd, c] : connections_) all.push_back(c);
  return all;
}

}  // namespace muster::http
