#include "actors/rpc/member_client.hpp"

#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/rpc/forwarding.hpp"
#include "actors/rpc/resumable_upload.hpp"
#include "schemas/features.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/threads/activity.hpp"

#include <array>
#include <cstring>
#include <sys/socket.h>

namespace muster::rpc {

namespace {

/// Returns whether a call changes nothing, which the first word of its name says.
bool is_read_only(std::string_view name) {
  constexpr std::array verbs{"Await", "Check", "Describe", "Get",
                             "List",  "Query", "Read",     "Report"};
  return std::ranges::any_of(verbs, [&](const char* verb) { return name.starts_with(verb); });
}

/// Returns a request that carries the call in a header, and leaves the body free.
tls::http_request with_call_header(const encoded_call& call) {
  tls::http_request request;
  request.target = calls_route + call.name;
  request.headers[call_header] = node::base64(call.body);
  return request;
}

}  // namespace

member_client::member_client(node::node& server, legacy_translation legacy)
    : server_(server),
      legacy_(std::move(legacy)),
      liveness_([&server] { return server.online(); }) {}

status status_of_response(const result<tls::http_response>& answer) {
  MUSTER_TRY(answer);
  if (answer->status == 200 || answer->status == 206) return ok();
  if (value_in(answer->headers, "content-type") == failure_type) {
    const auto sent = message<call_failure>::decode(answer->body);
    return sent ? fail(sent->code, sent->detail) : fail(errc::unavailable, sent.error().detail);
  }
  // The member runs an earlier release, or its HTTP front has refused the request.
  const auto text = node::error_text(answer->body);
  if (answer->status == 400) return fail(errc::bad_request, text);
  if (answer->status == 404) return fail(errc::not_found, text);
  return fail(answer->status == 501 ? errc::not_implemented : errc::unavailable, text);
}

std::optional<http_call> member_client::as_legacy(const encoded_call& call) const {
  const auto running = server_.now();
  return running && supports((*running)->facts()->level, feature::typed_calls) ? std::nullopt
                                                                               : legacy_(call);
}

http_call member_client::as_http(const encoded_call& call) const {
  if (auto legacy = as_legacy(call)) return *std::move(legacy);
  http_call typed;
  typed.request.method = "POST";
  typed.request.target = calls_route + call.name;
  typed.request.body = call.body;
  return typed;
}

result<tls::http_response> member_client::exchange(const member& to,
                                                   const tls::http_request& request,
                                                   clock::time_point deadline,
                                                   const call_options& how) const {
  constexpr std::size_t bulk_bytes_max = 2ULL << 30;
  const auto dialled_by = std::min(deadline, clock::now() + limits::dial_deadline);
  const bool is_bulk = !how.is_query || how.take;
  const tls::http_options options{deadline, is_bulk ? bulk_bytes_max : limits::answer_bytes_max,
                                  how.take, how.silence_max};
  if (how.is_query) {
    auto way = server_.way_to(to, dialled_by);
    return way ? way->ask(request, options) : unreachable(to.name, way.error());
  }
  if (how.reuses_connection) {
    auto way = server_.way_to(to, dialled_by);
    if (!way) return unreachable(to.name, way.error());
    const liveness_guard while_online(liveness_, to.id(), [on = *way] { on.give_up(); });
    return way->ask(request, options);
  }
  const auto stream = server_.dial_member(to.address, to.fingerprint, dialled_by);
  if (!stream) return unreachable(to.name, stream.error());
  const auto abort = [on = *stream] { on->shutdown(); };
  const liveness_guard while_online(liveness_, to.id(), abort);
  const std::stop_callback until_stopped(how.stop, abort);
  return tls::ask(**stream, request, options);
}

result<std::string> member_client::send(const caller& by, const member& to,
                                        const encoded_call& call, const call_options& how) const {
  const storage::awaiting waits("the call " + std::string(call.name) + " to " + to.name);
  auto sent = as_http(call);
  if (!by.trace.empty() || !by.who.username.empty())
    sent.request.headers.merge(headers_of_member(by));
  sent.request.target += sent.attempt_query;
  auto answer = exchange(to, sent.request, by.deadline_for(how.timeout), how);
  if (how.was_answered) *how.was_answered = answer.ok();
  if (!answer && answer.error().code == errc::unknown_outcome && is_read_only(call.name)) {
    const auto& detail = answer.error().detail;
    return unreachable(
        to.name, fail(errc::unavailable, detail.substr(0, detail.rfind("; the request may"))));
  }
  MUSTER_TRY(status_of_response(answer));
  if (sent.encode_reply) return sent.encode_reply(std::move(answer->body));
  return std::move(answer->body);
}

std::shared_ptr<upload> member_client::send_upload(const caller& by, const member& to,
                                                   const encoded_call& call,
                                                   const encoded_call& subject,
                                                   const upload_options& how) const {
  auto sent = as_legacy(call);
  if (!sent) {
    sent = {with_call_header(call)};
    sent->request.target += "?subject=" + sha256_hex(subject.body);
  }
  sent->request.method = "PUT";
  sent->request.headers.merge(headers_of_member(by));
  return std::make_shared<resumable_upload>(*this, to, *std::move(sent), how);
}

result<std::shared_ptr<tls::stream>> member_client::connect(const member& to,
                                                            const encoded_call& call) const {
  auto stream = dial_for_transfer(server_, to);
  MUSTER_TRY(stream);
  const auto limit = bandwidth_limit(*server_.local_view(), transfer_kind::move);
  if (limit != 0 &&
      ::setsockopt((*stream)->fd(), SOL_SOCKET, SO_MAX_PACING_RATE, &limit, sizeof limit) != 0)
    return fail(errc::refused,
                std::string("Failed to apply cluster.move_bandwidth: ") + std::strerror(errno));
  const auto legacy = as_legacy(call);
  const auto upgraded = tls::upgrade(**stream, legacy ? legacy->request : with_call_header(call),
                                     stream_protocol, clock::now() + limits::forward_deadline);
  return upgraded ? stream : fail(errc::unavailable, upgraded.error().detail);
}

}  // namespace muster::rpc
