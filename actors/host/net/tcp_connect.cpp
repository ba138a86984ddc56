#include "actors/host/net/tcp_connect.hpp"

#include "storage/disk/descriptor.hpp"

#include <arpa/inet.h>
#include <cerrno>
#include <sys/socket.h>
#include <utility>

namespace muster::host_net {

int connect_tcp(const std::string& address, std::uint16_t port) {
  sockaddr_in v4{AF_INET, htons(port), {}, {}};
  sockaddr_in6 v6{AF_INET6, htons(port), 0, {}, 0};
  const bool is_v4 = ::inet_pton(AF_INET, address.c_str(), &v4.sin_addr) == 1;
  errno = EINVAL;
  if (!is_v4 && ::inet_pton(AF_INET6, address.c_str(), &v6.sin6_addr) != 1) return -1;
  storage::descriptor connection(
      ::socket(is_v4 ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const auto set_timeout = [&](const timeval& timeout) {
    return ::setsockopt(connection.fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0;
  };
  const auto* to =
      is_v4 ? reinterpret_cast<const sockaddr*>(&v4) : reinterpret_cast<const sockaddr*>(&v6);
  if (connection.fd >= 0 && set_timeout({5, 0}) &&
      ::connect(connection.fd, to, is_v4 ? sizeof v4 : sizeof v6) == 0 && set_timeout({}))
    return std::exchange(connection.fd, -1);
  if (errno == EINPROGRESS) errno = ETIMEDOUT;
  return -1;
}

}  // namespace muster::host_net
