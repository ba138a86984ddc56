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

}  // namespace

status replace_logins(const context& ctx, const caller& by, project_id where,
                      const image_origin& accepted) {
  constexpr int attempts_max = 5;
  const auto user = registry_user_in(accepted.server);
  if (user.empty()) return ok();
  for (const auto& listed : ctx.server().local_view()->all<image>(where))
    for (int attempt = 1;; ++attempt) {
      auto i = ctx.server().local_view()->row<image>(where, listed.head.id);
      if (!i || !is_from_registry(i->origin) || i->origin.server == accepted.server ||
          without_password(i->origin.server) != without_password(accepted.server) ||
          (registry_user_in(i->origin.server) != user && i->origin.alias != accepted.alias) ||
          (i->origin_is_trusted && by.is_restricted()))
        break;
      i->origin.server = accepted.server;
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
