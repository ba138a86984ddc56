#include "http/server/listen.hpp"

#include "actors/link/tls/tls_stream.hpp"
#include "schemas/basic/log_lines.hpp"

#include <arpa/inet.h>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

namespace muster::http {

namespace {

constexpr int backlog = 1024;

failure system_failure(const std::string& what) {
  return fail(errc::unavailable, what + ": " + std::strerror(errno));
}

bool bind_to(int fd, const addrinfo& to, const std::string& shown, bool may_come) {
  if (::bind(fd, to.ai_addr, to.ai_addrlen) == 0) return true;
  if (errno != EADDRNOTAVAIL || !may_come) return false;
  log_line(log_part::http, log_level::warning,
           shown + " is not an address of this server yet: it will be served once it is assigned");
  const int on = 1;
  if (to.ai_family == AF_INET6)
    ::setsockopt(fd, IPPROTO_IPV6, IPV6_FREEBIND, &on, sizeof on);
  else
    ::setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof on);
  return ::bind(fd, to.ai_addr, to.ai_addrlen) == 0;
}

}  // namespace

std::string address_of(const sockaddr_storage& from) {
  char host[INET6_ADDRSTRLEN] = "";
  if (from.ss_family == AF_INET) {
    const auto* a = reinterpret_cast<const sockaddr_in*>(&from);
    ::inet_ntop(AF_INET, &a->sin_addr, host, sizeof host);
    return std::string(host) + ":" + std::to_string(ntohs(a->sin_port));
  }
  if (from.ss_family == AF_INET6) {
    const auto* a = reinterpret_cast<const sockaddr_in6*>(&from);
    if (IN6_IS_ADDR_V4MAPPED(&a->sin6_addr)) {
      ::inet_ntop(AF_INET, a->sin6_addr.s6_addr + 12, host, sizeof host);
      return std::string(host) + ":" + std::to_string(ntohs(a->sin6_port));
    }
    ::inet_ntop(AF_INET6, &a->sin6_addr, host, sizeof host);
    return "[" + std::string(host) + "]:" + std::to_string(ntohs(a->sin6_port));
  }
  return "@";
}

namespace {

/// For ":PORT": both families by one socket, where the server has them.
bool has_ipv6() {
  const int fd = ::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  sockaddr_in6 any{};
  any.sin6_family = AF_INET6;
  const bool can = ::bind(fd, reinterpret_cast<const sockaddr*>(&any), sizeof any) == 0;
  ::close(fd);
  return can;
}

}  // namespace

result<listening> open_tcp(const std::string& host_port, bool may_come) {
  auto [host, port] = tls::split_address(host_port);
  if (host.empty() && has_ipv6()) host = "::";
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  addrinfo* found = nullptr;
  if (const int r =
          ::getaddrinfo(host.empty() ? nullptr : host.c_str(), port.c_str(), &hints, &found);
      r != 0)
    return fail(errc::bad_request, "cannot listen on " + host_port + ": " + ::gai_strerror(r));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> all(found, ::freeaddrinfo);
  const int fd = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return system_failure("cannot listen on " + host_port);
  const int on = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const int one_family = host == "::" ? 0 : 1;
  if (found->ai_family == AF_INET6)
    ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one_family, sizeof one_family);
  if (!bind_to(fd, *found, host_port, may_come) || ::listen(fd, backlog) != 0) {
    auto why = system_failure("cannot listen on " + host_port);
    ::close(fd);
    return why;
  }
  sockaddr_storage bound{};
  socklen_t size = sizeof bound;
  ::getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size);
  return listening{
      fd, ntohs(bound.ss_family == AF_INET ? reinterpret_cast<sockaddr_in*>(&bound)->sin_port
                                           : reinterpret_cast<sockaddr_in6*>(&bound)->sin6_port)};
}

/// The last part of the path that a unix socket has.
std::string name_of_socket(int fd) {
  sockaddr_un at{};
  socklen_t size = sizeof at;
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&at), &size) != 0) return {};
  const std::string path(at.sun_path, ::strnlen(at.sun_path, sizeof at.sun_path));
  return path.substr(path.rfind('/') + 1);
}

int kept_socket(const std::string& path) {
  constexpr int given = SD_LISTEN_FDS_START;
  if (::sd_listen_fds(0) < 1 || ::sd_is_socket_unix(given, SOCK_STREAM, 1, nullptr, 0) <= 0)
    return -1;
  if (name_of_socket(given) != path.substr(path.rfind('/') + 1)) return -1;  // it is for others
  if (::access(path.c_str(), F_OK) != 0) return -1;                          // nobody finds it
  return ::fcntl(given, F_SETFL, O_NONBLOCK) == 0 ? given : -1;
}

result<listening> open_unix(const std::string& path) {
  if (const int kept = kept_socket(path); kept >= 0) return listening{kept, 0};
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path)
    return fail(errc::bad_request, "the path of the unix socket is too long: " + path);
  std::memcpy(address.sun_path, path.c_str(), path.size());
  ::unlink(path.c_str());
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0 || ::bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 ||
      ::chmod(path.c_str(), 0660) != 0 || ::listen(fd, backlog) != 0) {
    auto why = system_failure("cannot listen on " + path);
    if (fd >= 0) ::close(fd);
    return why;
  }
  return listening{fd, 0};
}

bool has_whole_record(int fd) {
  constexpr int head_bytes = 5;  // type, version, length
  constexpr unsigned char handshake = 0x16;
  unsigned char head[head_bytes];
  const auto seen = ::recv(fd, head, sizeof head, MSG_PEEK | MSG_DONTWAIT);
  if (seen > 0 && head[0] != handshake) return true;
  const int wanted = seen < head_bytes ? head_bytes : head_bytes + (head[3] << 8 | head[4]);
  int here = 0;
  const bool is_whole = ::ioctl(fd, FIONREAD, &here) == 0 && here >= wanted;
  const int wakes_at = is_whole ? 1 : wanted;
  ::setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &wakes_at, sizeof wakes_at);
  return is_whole;
}

}  // namespace muster::http
