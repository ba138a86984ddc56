#include "http/routing/push_secrets.hpp"

#include "actors/node/join_token.hpp"
#include "actors/node/secrets.hpp"
#include "storage/disk/sha256.hpp"

namespace muster::http {

result<std::string> push_secrets::issue(push_permit permit) {
  constexpr int per_project_max = 64;
  int open = 0;
  permits_.for_each([&](const std::string&, const push_permit& one) {
    open += one.project == permit.project && one.path == permit.path ? 1 : 0;
  });
  if (open >= per_project_max)
    return fail(errc::busy,
                "Project \"" + permit.project +
                    "\" has too many unused secrets for image pushes: try again in ten minutes");
  auto secret = node::random_hex(32);
  permits_.put(sha256_hex(secret), std::move(permit));
  return secret;
}

std::optional<push_permit> push_secrets::redeem(const request& r) {
  return rights_of(r) ? permits_.erase(sha256_hex(r.header("x-incus-secret"))) : std::nullopt;
}

std::optional<caller> push_secrets::rights_of(const request& r) const {
  const bool is_upload = r.method == "POST" && r.path == "/1.0/images";
  if (!is_upload && (r.method != "GET" || !r.path.ends_with("/wait"))) return std::nullopt;
  const auto permit =
      permits_.find(sha256_hex(is_upload ? r.header("x-incus-secret") : r.parameter("secret")));
  if (!permit || permit->path != r.path || (is_upload && permit->project != api::project_asked(r)))
    return std::nullopt;
  return permit->rights;
}

}  // namespace muster::http
