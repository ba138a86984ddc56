#include "http/identity/oidc_logins.hpp"
#include "http/resources/resources.hpp"

namespace muster::http {

void add_login_routes(router& routes, api& a) {
  routes.add("GET", "/oidc/login",
             [&a](const request& r, const captures&) { return a.logins().begin_login(r); });
  routes.add("GET", "/oidc/callback",
             [&a](const request& r, const captures&) { return a.logins().finish_login(r); });
  routes.add("GET", "/oidc/logout",
             [&a](const request& r, const captures&) { return a.logins().log_out(r); });
}

}  // namespace muster::http
