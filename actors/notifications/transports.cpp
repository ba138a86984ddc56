#include "actors/notifications/transports.hpp"

#include "actors/link/tls/resolver.hpp"
#include "actors/link/tls/tls_stream.hpp"
#include "actors/node/secrets.hpp"
#include "actors/notifications/formats.hpp"
#include "schemas/basic/wall_clock.hpp"

#include <cstring>
#include <netdb.h>
#include <poll.h>

namespace muster::notifications {

namespace {

constexpr std::chrono::milliseconds syslog_timeout(3000);

status send_syslog_to(const addrinfo& address, int socket_type, const logging_target& target,
                      std::span<const entry> entries) {
  const auto failed = [](int code) { return fail(errc::unavailable, std::strerror(code)); };
  const int fd = ::socket(address.ai_family, socket_type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return failed(errno);
  tls::stream server(fd, nullptr);
  const auto pending_error = [fd] {
    int code = 0;
    socklen_t size = sizeof code;
    return ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &code, &size) == 0 ? code : errno;
  };
  if (::connect(fd, address.ai_addr, address.ai_addrlen) != 0 && errno != EINPROGRESS)
    return failed(errno);
  if (pollfd connected{fd, POLLOUT, 0}; ::poll(&connected, 1, syslog_timeout.count()) != 1)
    return failed(ETIMEDOUT);
  if (const int code = pending_error()) return failed(code);
  const auto deadline = tls::clock::now() + syslog_timeout;
  for (const auto& one : entries) MUSTER_TRY(server.write_all(syslog_line(target, one), deadline));
  const int code = pending_error();
  return code == 0 ? ok() : failed(code);
}

status send_syslog(const logging_target& target, std::span<const entry> entries) {
  const auto where = web::url::parse(target.address).value_or(web::url{});
  const bool is_ipv6 = where.host.find(':') != std::string::npos;
  const auto addresses = tls::addresses_of((is_ipv6 ? "[" + where.host + "]" : where.host) + ":" +
                                               (where.port.empty() ? "514" : where.port),
                                           tls::clock::now() + syslog_timeout);
  MUSTER_TRY(addresses);
  const int type = where.scheme == "tcp" ? SOCK_STREAM : SOCK_DGRAM;
  for (const auto* one = addresses->get();; one = one->ai_next)
    if (auto sent = send_syslog_to(*one, type, target, entries); sent || !one->ai_next) return sent;
}

}  // namespace

std::size_t batch_size(const logging_target& target) {
  return target.type == target_type::loki || target.type == target_type::syslog ? 100 : 1;
}

status outcome_of(const result<web::reply>& reply) {
  MUSTER_TRY(reply);
  if (reply->is_success()) return ok();
  const bool rejects_content = reply->status == 400 || reply->status == 413 || reply->status == 422;
  return fail(rejects_content ? errc::bad_request : errc::unavailable,
              "HTTP status " + std::to_string(reply->status));
}

status transmit(const logging_target& target, std::span<const entry> entries) {
  if (target.type == target_type::syslog) return send_syslog(target, entries);
  if (target.type == target_type::mail)
    return web::send_mail(target.address, target.sender, target.recipients,
                          mail_message(target, entries.front()), target.client);
  if (target.type == target_type::webhook)
    return outcome_of(
        web::post(target.address, "application/json", entries.front().json, target.client));
  return outcome_of(
      web::post(target.address + (target.address.ends_with('/') ? "" : "/") + "loki/api/v1/push",
                "application/json", loki_push(target, entries), target.client));
}

status send_sample(const logging_target& target, const std::string& location) {
  const notification sample{
      node::random_hex(8), "test", "Test message",
      "This is a test of the logging target \"" + target.name + "\". There is nothing to do.\n",
      wall_ms()};
  return transmit(target, std::array{entry_of(sample, location)});
}

}  // namespace muster::notifications
