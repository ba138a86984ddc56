#include "tools/service/own_address.hpp"

#include "actors/host/net_interfaces.hpp"
#include "actors/link/tls/tls_stream.hpp"
#include "http/server/listen.hpp"
#include "tools/log.hpp"

#include <algorithm>
#include <chrono>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

namespace muster::tools {

namespace {

constexpr auto patience = std::chrono::seconds(60);

/// IPv4 first; what counts on its link only is found by nobody else.
std::string address_to_dial(const host::net_interface& of) {
  for (const char* family : {"inet", "inet6"})
    for (const auto& a : of.addresses)
      if (a.family == family && a.scope != "link") return a.address;
  return {};
}

result<std::string> look_up(const std::string& as_given) {
  const auto [host, port] = tls::split_address(as_given);
  const auto interfaces = host::interfaces_of(::getpid());
  if (const auto at = interfaces.find(host); at != interfaces.end()) {
    const auto found = address_to_dial(at->second);
    if (found.empty()) return fail(errc::unavailable, host + " has no address");
    return (found.find(':') == std::string::npos ? found : "[" + found + "]") + ":" + port;
  }
  if (host.empty()) return as_given;
  addrinfo* found = nullptr;
  if (const int r = ::getaddrinfo(host.c_str(), nullptr, nullptr, &found); r != 0)
    return fail(errc::unavailable, host + ": " + ::gai_strerror(r));
  ::freeaddrinfo(found);
  return as_given;
}

std::unique_ptr<addrinfo, void (*)(addrinfo*)> all_of(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (host.empty() || ::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) found = nullptr;
  return {found, ::freeaddrinfo};
}

/// As numbers.
std::vector<std::string> meaning_of(const std::string& address) {
  std::vector<std::string> hosts;
  const auto all = all_of(tls::split_address(address).first);
  for (const auto* a = all.get(); a; a = a->ai_next) {
    char host[NI_MAXHOST];
    if (::getnameinfo(a->ai_addr, a->ai_addrlen, host, sizeof host, nullptr, 0, NI_NUMERICHOST) ==
        0)
      hosts.emplace_back(host);
  }
  return hosts;
}

bool is_own(const std::string& host) {
  const auto a = all_of(host);
  const int fd = a ? ::socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0) : -1;
  const bool is_bound = fd >= 0 && ::bind(fd, a->ai_addr, a->ai_addrlen) == 0;
  if (fd >= 0) ::close(fd);
  return is_bound;
}

bool has_any(const std::vector<std::string>& hosts) {
  return std::any_of(hosts.begin(), hosts.end(), is_own);
}

}  // namespace

void address_watch::look(const std::string& told,
                         const std::function<status(const std::string&)>& move) {
  if (told != told_ || hosts_.empty()) hosts_ = meaning_of(told_ = told);
  if (hosts_.empty() || has_any(hosts_)) return said_.clear();
  const auto now = look_up(as_given_.empty() ? told : as_given_);
  const auto hosts = now ? meaning_of(*now) : std::vector<std::string>{};
  auto text =
      hosts_.front() +
      " is no longer an address of this server: members and clients cannot reach the server";
  if (has_any(hosts)) {
    const auto moved = move(*now);
    if (moved) {
      log_info(hosts_.front() + " is no longer an address of this server, which now uses " + *now +
               ", " + hosts.front());
      told_ = *now;
      hosts_ = hosts;
      return said_.clear();
    }
    text += "; " + moved.error().detail;
  } else if (as_given_.empty() || (now && *now == as_given_)) {
    text +=
        ". If the change is permanent, start musterd with the new --address HOST:PORT, or with "
        "--address INTERFACE:PORT to follow changes";
  }
  if (said_ != text) log_error(said_ = text);
}

result<std::string> own_address(const std::string& as_given, const std::function<void()>& pause) {
  if (as_given.empty()) return as_given;
  const auto end = std::chrono::steady_clock::now() + patience;
  for (bool is_first = true;; is_first = false) {
    auto found = look_up(as_given);
    if (found || std::chrono::steady_clock::now() > end) return found;
    if (is_first)
      log_info("waiting up to " + std::to_string(patience.count()) +
               " s for the address of this server: " + found.error().detail);
    pause();
  }
}

result<std::string> address_towards(const std::vector<std::string>& others) {
  for (const auto& other : others) {
    const auto stream =
        tls::dial({other, {}, {}, nullptr, tls::clock::now() + std::chrono::seconds(2)});
    sockaddr_storage own{};
    socklen_t size = sizeof own;
    if (stream && ::getsockname((*stream)->fd(), reinterpret_cast<sockaddr*>(&own), &size) == 0)
      return tls::canonical_address(tls::split_address(http::address_of(own)).first);
  }
  return fail(errc::unavailable, "no member of the cluster is reachable: give --address HOST:PORT");
}

}  // namespace muster::tools
