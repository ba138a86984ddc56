#include "tools/daemon/syslog_socket.hpp"

#include "storage/threads/tasks.hpp"

#include <array>
#include <cerrno>
#include <cstring>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

namespace muster::tools {

namespace {

constexpr std::size_t line_bytes_max = 8192;

/// Returns a syslog line without its priority prefix and line end.
std::string text_of(std::string_view line) {
  while (!line.empty() && (line.back() == '\n' || line.back() == '\0')) line.remove_suffix(1);
  if (line.starts_with('<')) line.remove_prefix(std::min(line.find('>') + 1, line.size()));
  return std::string(line);
}

}  // namespace

status syslog_socket::serve(bool on) {
  if (on == (fd_ >= 0)) return ok();
  if (!on) {
    reader_.cancel();
    ::shutdown(fd_, SHUT_RDWR);
    reader_ = {};
    ::close(fd_);
    fd_ = -1;
    ::unlink(path_.c_str());
    return ok();
  }
  sockaddr_un at{};
  at.sun_family = AF_UNIX;
  if (path_.size() >= sizeof at.sun_path)
    return fail(errc::bad_request, "the path " + path_ + " is too long for a socket");
  std::memcpy(at.sun_path, path_.data(), path_.size());
  fd_ = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  ::unlink(path_.c_str());  // a killed process may have left its socket file behind
  if (fd_ < 0 || ::bind(fd_, reinterpret_cast<const sockaddr*>(&at), sizeof at) != 0) {
    const std::string why = std::strerror(errno);
    if (fd_ >= 0) ::close(fd_);
    fd_ = -1;
    return fail(errc::unavailable, "cannot listen at " + path_ + ": " + why);
  }
  ::chmod(path_.c_str(), 0600);
  reader_ =
      storage::start_task("syslog socket", [this](const std::stop_token& until) { listen(until); });
  return ok();
}

void syslog_socket::listen(const std::stop_token& until) const {
  std::array<char, line_bytes_max> line{};
  while (!until.stop_requested()) {
    const auto n = ::recv(fd_, line.data(), line.size(), 0);
    if (n > 0) on_message_(text_of({line.data(), static_cast<std::size_t>(n)}));
    // A result of 0 is no error: it is an empty line, or the shutdown that `serve` requested.
    if (n < 0 && errno != EINTR) return;
  }
}

}  // namespace muster::tools
