#include "actors/membership/membership.hpp"
#include "actors/node/node.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/wall_clock.hpp"

namespace muster::http {

namespace {

response replace_certificate(api& a, const request& r) {
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const tls::pem_pair next{body->text("cluster_certificate"),
                           body->text("cluster_certificate_key")};
  if (auto good = body->good(); !good) return error(good.error());
  if (next.certificate.empty()) return error(400, "No certificate provided");
  if (next.key.empty()) return error(400, "No certificate key provided");
  if (!tls::fingerprint_of(next.certificate))
    return error(400, "Certificate must be base64 encoded PEM certificate");
  if (next.key.find("-----BEGIN") == std::string::npos)
    return error(400, "Private key must be base64 encoded PEM key");
  if (!tls::is_pair(next)) return error(400, "The private key does not belong to the certificate");
  const auto valid = tls::validity_of(next.certificate);
  if (valid && valid->until_s < static_cast<std::int64_t>(wall_ms() / 1000))
    return error(400, "The provided certificate has expired: nothing was changed");
  if (!a.server().is_clustered()) return error(400, "This server is not clustered");
  auto done = membership::replace_certificate(a.server(), a.work().peers(),
                                              {api::requestor_of(r), r.trace}, next);
  return done ? empty_sync() : error(done.error());
}

}  // namespace

void add_cluster_certificate_routes(router& routes, api& a) {
  routes.add("PUT", "/1.0/cluster/certificate",
             [&a](const request& r, const captures&) { return replace_certificate(a, r); });
}

}  // namespace muster::http
