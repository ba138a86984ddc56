#include "actors/workflows/volumes/volume_arrivals.hpp"

#include "schemas/basic/limits.hpp"
#include "schemas/basic/text_rules.hpp"

namespace muster::workflows {

void discard(const volumes::places& all) {
  // A failure is ignored, because a later cleanup retries.
  for (const auto& one : all) (void)volumes::throw_replaced(one).ok();
}

void remove(const volumes::places& all) {
  // A failure is ignored, because a later cleanup retries.
  for (const auto& one : all) (void)volumes::remove_unrecorded(one).ok();
}

std::string target_of(const arrival& what) {
  std::string all;
  for (const auto& uuid : what.uuids) all += (all.empty() ? "" : ",") + uuid;
  return "/internal/arrivals/volumes/" + text_rules::percent_encode(what.pool) + "?uuids=" + all;
}

result<tls::http_response> request_about_arrival(const context& ctx, const caller& by,
                                                 const arrival& what, const std::string& method,
                                                 const std::string& more) {
  const auto deadline = clock::now() + limits::forward_deadline;
  const auto way = ctx.server().dial_member(what.at.address, what.at.fingerprint, deadline);
  if (!way) return way.error();
  tls::http_request ask;
  ask.method = method;
  ask.target = target_of(what) + more;
  ask.headers = headers_of_member(by);
  return tls::ask(**way, ask, {deadline, 1u << 20, {}});
}

status confirm_files(const context& ctx, const caller& by, const arrival& what,
                     const std::string& method) {
  const auto reported = request_about_arrival(ctx, by, what, method);
  if (reported && (reported->status == 200 || reported->status == 501)) return ok();
  return fail(errc::unavailable,
              "Cluster member \"" + what.at.name + "\" has not confirmed that it has the files: " +
                  (reported ? node::error_text(reported->body) : reported.error().detail));
}

}  // namespace muster::workflows
