#include "actors/workflows/images/remote/web_server.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

constexpr auto connect_time_max = std::chrono::seconds(10);
constexpr int redirects_max = 4;
constexpr std::string_view scheme = "https://";
constexpr std::string_view host_letters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]";

/// Returns whether the text is free of spaces and control characters, which a request line must not
/// contain.
bool is_valid_in_request_line(std::string_view text) {
  return std::none_of(text.begin(), text.end(),
                      [](char c) { return static_cast<unsigned char>(c) <= ' ' || c == '\x7f'; });
}

failure server_failure(const web_server& where, errc code, const std::string& why) {
  return fail(code, "the server " + where.host_port + ": " + why);
}

/// Returns the server that a redirect points to, and sets `target` to the new path. A redirect to
/// an absolute URL does not inherit the pinned certificate.
result<web_server> redirect_target(const web_server& here, const tls::http_response& answer,
                                   std::string& target) {
  const auto at = answer.headers.find("location");
  const auto there = at == answer.headers.end() ? std::string() : at->second;
  if (there.starts_with('/') && !there.starts_with("//") && is_valid_in_request_line(there)) {
    target = there;
    auto same = here;
    same.path.clear();
    return same;
  }
  auto next = server_at(there, {}, here.may_be_local);
  if (!next)
    return server_failure(here, errc::unavailable,
                          "redirected to a URL that does not begin with https://");
  next->by = here.by;
  target = next->path.empty() ? "/" : next->path;
  next->path.clear();
  return next;
}

}  // namespace

result<web_server> server_at(const std::string& url, const std::string& certificate,
                             bool may_be_near) {
  if (!url.starts_with(scheme))
    return fail(errc::bad_request, "the URL of the image server must begin with https://");
  web_server to;
  to.may_be_local = may_be_near;
  const auto slash = std::min(url.find('/', scheme.size()), url.size());
  to.host_port = url.substr(scheme.size(), slash - scheme.size());
  to.path = url.substr(slash);
  while (to.path.ends_with('/')) to.path.pop_back();
  if (to.host_port.empty() || to.host_port.find_first_not_of(host_letters) != std::string::npos ||
      !is_valid_in_request_line(to.path))
    return fail(errc::bad_request, "the address of the image server is invalid");
  if (to.host_port.find(':') == std::string::npos || to.host_port.ends_with(']'))
    to.host_port += ":443";
  if (certificate.empty()) return to;
  auto pin = tls::fingerprint_of(certificate);
  if (!pin) return fail(errc::bad_request, "the certificate of the image server is invalid");
  to.pin = *std::move(pin);
  return to;
}

result<std::shared_ptr<tls::stream>> connect_to_server(const web_server& where) {
  tls::dial_options to{where.host_port, "", where.pin, nullptr,
                       tls::clock::now() + connect_time_max};
  to.by_authority = where.pin.empty();
  to.only_far = !where.may_be_local;
  to.by = proxy_for(where.by, where.host_port);
  auto stream = tls::dial(to);
  return stream ? stream : server_failure(where, errc::unavailable, stream.error().detail);
}

result<tls::http_response> request_from_server(const web_server& where, const std::string& target,
                                               const tls::http_options& how,
                                               const std::string& method,
                                               const std::map<std::string, std::string>& headers) {
  auto at = where;
  tls::http_request ask;
  ask.headers = headers;
  ask.method = method;
  ask.target = where.path + target;
  if (ask.target.empty()) ask.target = "/";
  if (!is_valid_in_request_line(ask.target))
    return server_failure(where, errc::unavailable,
                          "the file path contains characters that are not allowed in a request");
  ask.headers["User-Agent"] = "muster";
  for (int places = 0; places < redirects_max; ++places) {
    auto stream = connect_to_server(at);
    MUSTER_TRY(stream);
    ask.host = at.host_port.ends_with(":443") ? at.host_port.substr(0, at.host_port.size() - 4)
                                              : at.host_port;
    auto answer = tls::ask(**stream, ask, how);
    if (!answer) return server_failure(at, errc::unavailable, answer.error().detail);
    if (answer->status == 200) return answer;
    if (answer->status == 404 || answer->status == 403)
      return fail(errc::not_found,
                  "The requested image couldn't be found on the server " + at.host_port);
    if (answer->status < 301 || answer->status > 308)
      return server_failure(at, errc::unavailable,
                            "responded with HTTP status " + std::to_string(answer->status));
    auto next = redirect_target(at, *answer, ask.target);
    MUSTER_TRY(next);
    at = *std::move(next);
  }
  return server_failure(where, errc::unavailable, "too many redirects");
}

}  // namespace muster::workflows
