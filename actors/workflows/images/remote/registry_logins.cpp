#include "actors/workflows/images/remote/registry_logins.hpp"

#include "actors/workflows/images/remote/registry.hpp"

namespace muster::workflows {

namespace {

/// Returns the user in "https://USER:PASSWORD@HOST", or an empty text.
std::string registry_user_in(const std::string& server) {
  if (without_password(server) == server) return {};
  const auto begin = server.find("//") + 2;
  return server.substr(begin, server.find_first_of(":@", begin) - begin);
}

/// Stores the accepted login in `origin` if the origin is on the same registry, and has the same
/// user or names the same image.
void replace_login(image_origin& origin, const image_origin& accepted) {
  if (is_from_registry(origin) &&
      without_password(origin.server) == without_password(accepted.server) &&
      (registry_user_in(origin.server) == registry_user_in(accepted.server) ||
       origin.alias == accepted.alias))
    origin.server = accepted.server;
}

}  // namespace

status replace_logins(const context& ctx, const caller& by, project_id where,
                      const image_origin& accepted) {
  constexpr int attempts_max = 5;
  if (registry_user_in(accepted.server).empty()) return ok();
  for (const auto& listed : ctx.server().local_view()->all<image>(where))
    for (int attempt = 1;; ++attempt) {
      auto i = ctx.server().local_view()->row<image>(where, listed.head.id);
      if (!i) break;
      const auto before = *i;
      if (!i->origin_is_trusted || !by.is_restricted()) replace_login(i->origin, accepted);
      for (auto& follower : i->followers)
        if (!follower.origin_is_trusted || !by.is_restricted())
          replace_login(follower.origin, accepted);
      if (*i == before) break;
      const auto done = ctx.submit(by, replace_object{*i, i->head.modified});
      if (done) break;
      if (done.error().code != errc::changed || attempt == attempts_max)
        return fail(done.error().code, "Failed to store the new registry login in image " +
                                           i->fingerprint.substr(0, 12) + ": " +
                                           done.error().detail);
    }
  return ok();
}

}  // namespace muster::workflows
