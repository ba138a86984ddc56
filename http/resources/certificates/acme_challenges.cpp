#include "actors/acme/challenge_server.hpp"
#include "http/resources/resources.hpp"

namespace muster::http {

/// For reverse proxies that pass HTTP-01 challenges on to the HTTPS port.
void add_acme_routes(router& routes, api& a) {
  routes.add("GET", "/.well-known/acme-challenge/{token}", [&a](const request&, const captures& c) {
    const auto text = acme::challenge_response(a.work().server(), c.at("token"));
    if (!text) return error(404, "not found");
    response answer;
    answer.content_type = "text/plain";
    answer.body = *text;
    return answer;
  });
}

}  // namespace muster::http
