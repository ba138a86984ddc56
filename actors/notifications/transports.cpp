#include "actors/notifications/transports.hpp"

#include "actors/link/tls/resolver.hpp"
#include "actors/link/tls/tls_stream.hpp"
#include "actors/node/secrets.hpp"
#include "actors/notifications/formats.hpp"
#include "schemas/basic/wall_clock.hpp"

#include <cstring>
#include <netdb.h>
#include <poll.h>
#include <set>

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

receipt::kind kind_of_status(long status) {
  using enum receipt::kind;
  if (status / 100 == 2) return accepted;
  if (status == 400 || status == 413 || status == 415 || status == 422) return rejected;
  if (status < 400 || status == 401 || status == 407 || status == 408 || status == 429 ||
      (status >= 502 && status <= 504))
    return unavailable;
  return status < 500 ? denied : failed;
}

/// Returns whether the text repeats a part of the URL, which may be a secret.
bool repeats_address(std::string_view text, std::string_view address) {
  constexpr std::size_t secret_bytes = 8;
  for (std::size_t at = 0; at + secret_bytes <= address.size(); ++at)
    if (text.find(address.substr(at, secret_bytes)) != text.npos) return true;
  return false;
}

receipt receipt_of(const result<web::reply>& reply, const logging_target& target) {
  constexpr std::chrono::seconds pause_max(3600);
  if (!reply) return {receipt::kind::unavailable, reply.error().detail};
  if (reply->is_success()) return {};
  receipt out{kind_of_status(reply->status), outcome_of(reply).error().detail};
  if (const auto text = web::excerpt_of(reply->body);
      !text.empty() && !repeats_address(text, target.address))
    out.error += ": " + text;
  if (out.what == receipt::kind::unavailable)
    out.pause = std::clamp(reply->retry_after, std::chrono::seconds(reply->status == 429 ? 1 : 0),
                           pause_max);
  return out;
}

receipt receipt_of(const web::mail_outcome& outcome) {
  using enum receipt::kind;
  constexpr int closing = 421;
  constexpr int needs_login = 530;
  if (outcome.error.empty()) return {};
  if (outcome.code < 400 || outcome.code == closing || outcome.code == needs_login)
    return {unavailable, outcome.error};
  return {outcome.code < 500 ? deferred : rejected, outcome.error};
}

}  // namespace

std::size_t batch_size(const logging_target& target) {
  return target.type == target_type::loki || target.type == target_type::syslog ? 100 : 1;
}

status outcome_of(const result<web::reply>& reply) {
  MUSTER_TRY(reply);
  if (reply->is_success()) return ok();
  return fail(errc::unavailable, "HTTP status " + std::to_string(reply->status));
}

std::vector<std::string> recipients_of(const logging_target& target) {
  return target.type == target_type::mail ? target.recipients : std::vector<std::string>{"-"};
}

std::vector<receipt> transmit(const logging_target& target, std::span<const entry> entries,
                              const std::vector<std::string>& recipients) {
  if (target.type == target_type::syslog) {
    const auto sent = send_syslog(target, entries);
    return {sent ? receipt{} : receipt{receipt::kind::unavailable, sent.error().detail}};
  }
  if (target.type == target_type::mail) {
    std::vector<receipt> all;
    for (const auto& one : web::send_mail(target.address, target.sender, recipients,
                                          mail_message(target, entries.front()), target.client))
      all.push_back(receipt_of(one));
    return all;
  }
  if (target.type == target_type::webhook) {
    const auto request = webhook_request_for(target, entries.front());
    return {receipt_of(web::post(target.address, request.content_type, request.body, target.client,
                                 request.headers),
                       target)};
  }
  return {receipt_of(
      web::post(target.address + (target.address.ends_with('/') ? "" : "/") + "loki/api/v1/push",
                "application/json", loki_push(target, entries), target.client),
      target)};
}

status send_sample(const logging_target& target, const std::string& location) {
  const notification sample{
      node::random_hex(8), "test", "Test message",
      "This is a test of the logging target \"" + target.name + "\". There is nothing to do.\n",
      wall_ms()};
  std::set<std::string> errors;
  std::string text;
  for (const auto& one :
       transmit(target, std::array{entry_of(sample, location)}, recipients_of(target)))
    if (!one.error.empty() && errors.insert(one.error).second)
      text += (text.empty() ? "" : "; ") + one.error;
  return text.empty() ? ok() : fail(errc::unavailable, text);
}

}  // namespace muster::notifications
