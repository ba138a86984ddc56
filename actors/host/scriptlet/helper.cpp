#include "actors/host/scriptlet/helper.hpp"

#include "actors/host/process/process.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

namespace muster::scriptlet {

namespace {

/// How it ends by itself; tools/scriptlet/peer.go gives the codes.
constexpr int took_too_long = 3;
constexpr int died_of_memory = 2;  ///< of Go's runtime, also when its stack is full

failure ended(int code) {
  if (code == took_too_long) return fail(errc::timed_out, "time limit exceeded");
  return fail(errc::unavailable,
              code == died_of_memory
                  ? "the scriptlet needs too much memory or is nested too deeply"
                  : "the scriptlet process exited (" + std::to_string(code) + ")");
}

/// Whether there is something to do before the deadline.
bool wait_for(int socket, short what, clock::time_point deadline) {
  for (;;) {
    const auto left =
        std::chrono::duration_cast<std::chrono::milliseconds>(deadline - clock::now()).count();
    pollfd p{socket, what, 0};
    const int n = ::poll(&p, 1, static_cast<int>(std::max<std::int64_t>(left, 0)));
    if (n > 0) return true;
    if (n == 0 || errno != EINTR) return false;
  }
}

}  // namespace

bool helper::is_there() const {
  pollfd p{socket_, POLLIN, 0};
  return socket_ >= 0 && ::poll(&p, 1, 0) == 0;  // it says nothing unless it is asked
}

status helper::start() {
  end();
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return fail(errc::unavailable, "failed to create a socket for the scriptlet helper");
  auto started = host::spawn_beside("muster-scriptlet", {ends[1], -1, -1});
  ::close(ends[1]);
  if (!started) {
    ::close(ends[0]);
    return started.error();
  }
  socket_ = ends[0];
  process_ = *started;
  return ok();
}

status helper::send(const std::string& frame, clock::time_point deadline) {
  for (std::size_t at = 0; at < frame.size();) {
    const auto n =
        ::send(socket_, frame.data() + at, frame.size() - at, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (n > 0) {
      at += static_cast<std::size_t>(n);
    } else if (errno == EAGAIN) {
      if (!wait_for(socket_, POLLOUT, deadline)) return end(), ended(took_too_long);
    } else if (errno != EINTR) {
      return ended(end());
    }
  }
  return ok();
}

result<frame> helper::receive(clock::time_point deadline) {
  std::array<char, 1u << 16> part;
  for (;;) {
    auto next = take_frame(received_);
    if (!next) return end(), next.error();
    if (*next) return **std::move(next);
    if (!wait_for(socket_, POLLIN, deadline)) return end(), ended(took_too_long);
    const auto n = ::read(socket_, part.data(), part.size());
    if (n > 0)
      received_.append(part.data(), static_cast<std::size_t>(n));
    else if (n == 0 || errno != EINTR)
      return ended(end());
  }
}

int helper::end() {
  if (socket_ >= 0) ::close(socket_);
  socket_ = -1;
  received_.clear();
  if (process_ == 0) return 0;
  ::kill(process_, SIGKILL);  // nothing if it has ended: its code stays
  return host::wait_for_end(std::exchange(process_, 0));
}

}  // namespace muster::scriptlet
