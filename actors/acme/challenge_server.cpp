#include "actors/acme/challenge_server.hpp"

#include "actors/link/tls/tls_stream.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/threads/tasks.hpp"
#include "storage/threads/waits.hpp"

#include <cstring>
#include <list>
#include <netdb.h>
#include <poll.h>

namespace muster::acme {

namespace {

/// Answers one request. The deadline covers the whole request, so that a slow client cannot delay
/// the end of an order.
void answer_challenge(const node::local_member& server, int fd) {
  constexpr std::string_view prefix = "GET /.well-known/acme-challenge/";
  tls::stream client(fd, nullptr);
  const auto deadline = tls::clock::now() + std::chrono::seconds(3);
  std::string head(8192, '\0');
  for (std::size_t size = 0; head.find("\r\n\r\n") == head.npos;) {
    const auto received = size < head.size()
                              ? client.read(&head[size], head.size() - size, deadline)
                              : std::size_t{0};
    if (!received || *received == 0) return;
    size += *received;
  }
  const auto text =
      head.starts_with(prefix)
          ? challenge_response(
                server, head.substr(prefix.size(), head.find(' ', prefix.size()) - prefix.size()))
          : std::nullopt;
  const auto body = text.value_or("");
  ignore_error(
      client.write_all(std::string(text ? "HTTP/1.1 200 OK" : "HTTP/1.1 404 Not Found") +
                           "\r\nContent-Type: text/plain\r\nConnection: close\r\nContent-Length: " +
                           std::to_string(body.size()) + "\r\n\r\n" + body,
                       tls::clock::now() + std::chrono::seconds(1)),
      "the certificate authority reports a challenge that it could not read");
}

void accept_challenges(const std::stop_token& stop, const node::local_member& server, int fd) {
  constexpr std::size_t clients_max = 64;
  std::list<storage::task<>> clients;
  const storage::descriptor listener(fd);
  while (!stop.stop_requested()) {
    clients.remove_if([](const auto& one) { return one.has_ended(); });
    pollfd waiting{clients.size() < clients_max ? fd : -1, POLLIN, 0};
    if (::poll(&waiting, 1, 100) != 1) continue;
    if (const int client = ::accept4(fd, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
        client >= 0)
      clients.push_back(storage::start_task(
          "ACME challenge", [&server, client] { answer_challenge(server, client); }));
  }
}

result<int> listen_at(const std::string& host, const std::string& port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int code = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found); code != 0)
    return fail(errc::unavailable, ::gai_strerror(code));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> address(found, ::freeaddrinfo);
  storage::descriptor listener(
      ::socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int yes = 1;
  const int no = 0;
  ::setsockopt(listener.fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  ::setsockopt(listener.fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no);
  if (::bind(listener.fd, address->ai_addr, address->ai_addrlen) != 0 ||
      ::listen(listener.fd, SOMAXCONN) != 0)
    return fail(errc::unavailable, std::strerror(errno));
  return std::exchange(listener.fd, -1);
}

}  // namespace

std::optional<std::string> challenge_response(const node::local_member& server,
                                              const std::string& token) {
  constexpr int waiting_max = 16;
  static std::atomic<int> waiting = 0;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(3);
  for (;;) {
    const auto state = server.local_view()->only<acme_state>().value_or(acme_state{});
    if (state.challenges.contains(token)) return state.challenges.at(token);
    if (!state.is_ordering || waiting >= waiting_max || std::chrono::steady_clock::now() > deadline)
      return std::nullopt;
    ++waiting;
    storage::pause(std::chrono::milliseconds(50), "the record of an ACME challenge");
    --waiting;
  }
}

result<storage::task<>> serve_challenges(const node::local_member& server,
                                         const std::string& address) {
  const auto [host, port] = tls::split_address(address);
  auto fd = listen_at(host.empty() ? "::" : host, port);
  if (!fd && host.empty()) fd = listen_at("0.0.0.0", port);
  if (!fd)
    return fail(errc::unavailable, "Member " + server.name() + " cannot listen on acme.http.port " +
                                       address + ": " + fd.error().detail);
  return storage::start_task("ACME listener", [&server, fd = *fd](const std::stop_token& stop) {
    accept_challenges(stop, server, fd);
  });
}

}  // namespace muster::acme
