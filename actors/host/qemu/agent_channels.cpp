#include "actors/host/qemu/agent_channels.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

namespace muster::instances::vms {

namespace {

constexpr std::size_t frame_bytes_max = 16U << 10;
constexpr std::size_t credit_bytes = 64U << 10;
constexpr std::size_t window_bytes = 4 * credit_bytes;
constexpr std::size_t backlog_bytes = 64U << 10;
constexpr std::string_view frame_mark = "mu\xf5\x01";

struct frame_header {
  char mark[4];
  std::uint32_t session;
  std::uint32_t channel;
  channels::kind what;
  std::uint16_t size;
  std::uint64_t sum;
};

std::uint64_t checksum_of(const frame_header& head, std::string_view content) {
  constexpr std::uint64_t odd = 0x9e3779b97f4a7c15;
  std::uint64_t sum = (std::uint64_t{head.session} << 32 | head.channel) * odd + head.size +
                      (static_cast<std::uint64_t>(head.what) << 16) + 1;
  for (std::size_t at = 0; at < content.size(); at += sizeof sum) {
    std::uint64_t next = 0;
    std::memcpy(&next, content.data() + at, std::min(sizeof next, content.size() - at));
    sum = (sum ^ sum >> 29 ^ next) * odd;
  }
  return sum;
}

bool is_transient_error() { return errno == EAGAIN || errno == EINTR; }

}  // namespace

channels::channels(int line) : line_(line) { ::fcntl(line, F_SETFL, O_NONBLOCK); }

void channels::reset(std::uint32_t session) {
  for (const auto& [channel, one] : ends_) ::close(one.fd);
  ends_.clear();
  session_ = session;
  // Padding completes any partial frame that the other end is waiting for.
  out_.assign(sizeof(frame_header) + frame_bytes_max, '\0');
}

void channels::send_frame(kind what, std::uint32_t channel, std::string_view content) {
  frame_header head{{}, session_, channel, what, static_cast<std::uint16_t>(content.size()), 0};
  frame_mark.copy(head.mark, sizeof head.mark);
  head.sum = checksum_of(head, content);
  out_.append(reinterpret_cast<const char*>(&head), sizeof head).append(content);
}

void channels::add(std::uint32_t channel, int socket) {
  if (!ends_.try_emplace(channel, channel_end{socket, window_bytes}).second) ::close(socket);
}

void channels::handle_frame(kind what, std::uint32_t channel, std::string_view content,
                            std::vector<control_frame>& received) {
  if (what == kind::open) return received.push_back({what, channel});
  const auto at = ends_.find(channel);
  if (at == ends_.end()) return;
  auto& one = at->second;
  if (what == kind::data && one.waiting.size() + content.size() > window_bytes)
    one.is_closed = true;  // the peer sent more than flow control allows; the guest is not trusted
  else if (what == kind::data && !one.is_closed)
    one.waiting += content;
  if (what == kind::credit) one.may_send = std::min(one.may_send + credit_bytes, window_bytes);
  if (what == kind::close) one.is_closed = true;
}

/// Parses the received frames, but stops after the first control frame. That frame may open a
/// channel, which the caller must add before the following frames are parsed.
void channels::read_port(std::vector<control_frame>& received) {
  std::size_t at = 0;
  while (received.empty()) {
    const auto found = in_.find(frame_mark, at);
    at = std::min(found, std::max(at, in_.size() - std::min(in_.size(), frame_mark.size())));
    frame_header head{};
    if (found == std::string::npos || in_.size() - at < sizeof head) break;
    std::memcpy(&head, in_.data() + at, sizeof head);
    if (head.size <= frame_bytes_max && in_.size() - at - sizeof head < head.size) break;
    const auto content = std::string_view(in_).substr(at + sizeof head, head.size);
    if (head.size > frame_bytes_max || head.sum != checksum_of(head, content)) {
      ++at;
      continue;
    }
    at += sizeof head + head.size;
    if (head.what == kind::hello || head.what == kind::greeting)
      received.push_back({head.what, head.session});
    else if (head.session == session_)
      handle_frame(head.what, head.channel, content, received);
  }
  in_.erase(0, at);
}

bool channels::forward_data(std::uint32_t channel, channel_end& one, short ready) {
  if (!one.waiting.empty()) {
    const auto n =
        ::send(one.fd, one.waiting.data(), one.waiting.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    // Drop data that the peer no longer accepts, but keep reading: it may have written before
    // closing.
    const auto gone = n >= 0                 ? static_cast<std::size_t>(n)
                      : is_transient_error() ? 0
                                             : one.waiting.size();
    one.waiting.erase(0, gone);
    for (one.taken += gone; one.taken >= credit_bytes; one.taken -= credit_bytes)
      send_frame(kind::credit, channel);
  }
  if (one.is_closed) return !one.waiting.empty();
  if ((ready & ~POLLOUT) == 0 || one.may_send == 0) return true;
  char part[frame_bytes_max];
  const auto n = ::recv(one.fd, part, std::min(sizeof part, one.may_send), MSG_DONTWAIT);
  if (n <= 0) return n < 0 && is_transient_error();
  one.may_send -= static_cast<std::size_t>(n);
  send_frame(kind::data, channel, {part, static_cast<std::size_t>(n)});
  return true;
}

std::vector<channels::control_frame> channels::poll_once(std::vector<pollfd>& others, int wait_ms) {
  std::vector<control_frame> received;
  read_port(received);
  auto all = others;
  all.push_back({line_, static_cast<short>(POLLIN | (out_.empty() ? 0 : POLLOUT)), 0});
  for (const auto& [channel, one] : ends_) {
    const bool reads = !one.is_closed && one.may_send != 0 && out_.size() < backlog_bytes;
    const auto wanted =
        static_cast<short>((reads ? POLLIN : 0) | (one.waiting.empty() ? 0 : POLLOUT));
    all.push_back({wanted == 0 ? -1 : one.fd, wanted, 0});
    if (one.is_closed && one.waiting.empty()) wait_ms = 0;
  }
  ::poll(all.data(), all.size(), received.empty() ? wait_ms : 0);
  std::copy_n(all.begin(), others.size(), others.begin());
  auto ready = all.begin() + static_cast<std::ptrdiff_t>(others.size());
  if (((ready++)->revents & ~POLLOUT) != 0 && received.empty()) {
    // A disconnected port always polls as ready, so sleep this long after a read without data.
    constexpr int alone_ms = 20;
    char part[4 * frame_bytes_max];
    const auto n = ::read(line_, part, sizeof part);
    if (n > 0) in_.append(part, static_cast<std::size_t>(n));
    if (n <= 0) ::poll(nullptr, 0, alone_ms);
    read_port(received);
  }
  for (auto at = ends_.begin(); at != ends_.end();) {
    if (forward_data(at->first, at->second, (ready++)->revents)) {
      ++at;
      continue;
    }
    ::close(at->second.fd);
    send_frame(kind::close, at->first);
    at = ends_.erase(at);
  }
  const auto written = out_.empty() ? 0 : ::write(line_, out_.data(), out_.size());
  if (written > 0) out_.erase(0, static_cast<std::size_t>(written));
  return received;
}

}  // namespace muster::instances::vms
