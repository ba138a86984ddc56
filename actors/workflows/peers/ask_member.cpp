#include "actors/workflows/peers/ask_member.hpp"

#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"

namespace muster::workflows {

namespace {

std::map<std::string, std::string> headers_with(const caller& by, const std::string& prefix) {
  return {{"User-Agent", forwarded_mark},
          {"X-Muster-Request", by.trace},
          {prefix + "username", by.who.username},
          {prefix + "protocol", by.who.protocol},
          {prefix + "address", by.who.address}};
}

}  // namespace

std::map<std::string, std::string> forwarded_headers(const caller& by) {
  return headers_with(by, "X-Incus-forwarded-");
}

std::map<std::string, std::string> headers_of_member(const caller& by) {
  auto headers = headers_with(by, "X-Muster-asked-");
  headers["X-Muster-asked-rights"] = std::to_string(static_cast<unsigned>(by.who.kind)) + "," +
                                     std::to_string(by.who.certificate_id.value);
  return headers;
}

bool read_rights(const std::string& header, requestor& who) {
  const auto fields = units::list(header);
  if (fields.size() != 2) return false;
  const auto kind = units::number(fields[0], static_cast<std::uint64_t>(principal_kind::last));
  const auto id = units::number(fields[1]);
  if (!kind || !id) return false;
  who.kind = static_cast<principal_kind>(*kind);
  who.certificate_id = {*id};
  return true;
}

status status_of_response(const result<tls::http_response>& answer) {
  if (!answer) return answer.error();
  if (answer->status == 200) return ok();
  return fail(errc::unavailable, node::error_text(answer->body));
}

failure unreachable(const std::string& member, const failure& why) {
  const bool is_silent = why.code == errc::timed_out || (why.code == errc::unavailable &&
                                                         !why.detail.starts_with("cannot resolve"));
  const auto who = "Cluster member \"" + member + "\" ";
  return fail(errc::unavailable,
              who + (is_silent ? "is offline" : "cannot be reached: " + why.detail));
}

status ask_member(const context& ctx, const caller& by, const member& to, const std::string& method,
                  const std::string& path) {
  const auto answer = fetch_from_member(ctx, by, to, method, path);
  return answer ? ok() : answer.error();
}

result<std::string> fetch_from_member(const context& ctx, const caller& by, const member& to,
                                      const std::string& method, const std::string& path,
                                      clock::duration within) {
  constexpr std::size_t answer_bytes_max = 2ULL << 30;
  auto way =
      ctx.server().dial_member(to.address, to.fingerprint, clock::now() + limits::dial_deadline);
  if (!way) return unreachable(to.name, way.error());
  tls::http_request ask;
  ask.method = method;
  ask.target = path;
  ask.headers = headers_of_member(by);
  const liveness_guard there(ctx.transfer_activity(), to.id(), [on = *way] { on->shutdown(); });
  auto answer = tls::ask(**way, ask, {by.deadline_for(within), answer_bytes_max, {}});
  if (auto reported = status_of_response(answer); !reported) return reported.error();
  return std::move(answer->body);
}

}  // namespace muster::workflows
