#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "http/config/member_config.hpp"
#include "http/resources/cluster/joining.hpp"
#include "http/resources/resources.hpp"

namespace muster::http {

namespace {

std::string cluster_json(const std::string& name, bool enabled, const std::string& keys) {
  json_writer w;
  w.begin_object().field("server_name", name).field("enabled", enabled);
  w.key("member_config").raw(keys);
  return w.end_object().take();
}

response show_cluster(api& a, const state_view& s) {
  const auto c = s.only<cluster>();
  const bool enabled = c && c->enabled;
  const auto json = cluster_json(enabled ? a.server().name() : "", enabled,
                                 member_config_json(s, a.server().self()));
  auto answer = sync(json);
  answer.headers["ETag"] = etag_of(json);
  return answer;
}

/// Returns the metadata of a finished join. No pool or network has a slash in its name.
std::string join_metadata(const join_report& report) {
  json_writer w;
  w.begin_object();
  for (const auto& [name, reason] : report.failed) w.field(name, reason);
  if (!report.warnings.empty()) w.field("join/warnings", report.warnings);
  return w.end_object().take();
}

/// People paste it from the address line of a browser.
std::string plain_address(std::string text) {
  constexpr std::string_view scheme = "https://";
  if (text.starts_with(scheme)) text.erase(0, scheme.size());
  while (text.ends_with('/')) text.pop_back();
  return text;
}

response join(api& a, const json_object& body) {
  auto& n = a.server();
  node::join_intent intent;
  intent.name = body.text("server_name");
  intent.token = body.text("cluster_token");
  intent.is_witness = body.flag("witness");
  intent.address = plain_address(body.text("server_address"));
  auto config = read_member_config(body);
  if (!config) return error(config.error());
  intent.config = *std::move(config);
  const auto certificate = body.text("cluster_certificate");
  const auto address = plain_address(body.text("cluster_address"));
  if (certificate.empty() && intent.token.empty())
    return error(400, "No target cluster member certificate provided");
  if (n.is_clustered()) return error(400, "This server is already clustered");
  if (intent.address.empty()) return error(400, "No server address provided for this member");
  const auto before = a.addresses().now();
  auto wanted =
      a.addresses().is_fixed() ? result<addresses>(before) : for_join(before, intent.address);
  if (!wanted) return error(wanted.error());
  intent.address = dialled(*wanted);
  if (intent.token.empty()) {  // the client has presented the token before
    auto print = tls::fingerprint_of(certificate);
    if (!print) return error(print.error());
    node::join_token t;
    t.server_name = intent.name;
    t.fingerprint = *print;
    t.addresses = {address};
    t.secret = node::presented_before;
    intent.token = node::encode(t);
  }
  auto o = a.new_operation("Joining cluster");
  o.resources["cluster"] = {};
  return a.start_operation(
      std::move(o),
      [&a, &n, intent, before, wanted = *wanted](node::operations::handle& h) -> status {
        if (auto heard = a.addresses().set(wanted); !heard) return heard;
        const auto joined = join_cluster(a, intent);
        if (!joined && !n.is_clustered())
          warn_on_error(a.addresses().set(before),
                        "Failed to restore the previous listen addresses");
        if (!joined) return joined.error();
        for (const auto& text : joined->warnings) a.log("warning", text);
        h.set_metadata(join_metadata(*joined));
        return ok();
      });
}

response enable(api& a, const request& r, const std::string& name) {
  auto& n = a.server();
  if (n.is_clustered()) return error(400, "This server is already clustered");
  const auto before = a.addresses().now();
  auto wanted = a.addresses().is_fixed() ? result<addresses>(before) : for_enable(before);
  if (!wanted) return error(wanted.error());
  auto o = a.new_operation("Creating bootstrap node");
  o.resources["cluster"] = {};
  return a.start_operation(std::move(o),
                           [&a, &n, name, before, wanted = *wanted, who = api::requestor_of(r),
                            trace = r.trace](node::operations::handle&) -> status {
                             if (auto heard = a.addresses().set(wanted); !heard) return heard;
                             auto done = n.enable(name, who, trace);
                             if (!done)
                               warn_on_error(a.addresses().set(before),
                                             "Failed to restore the previous listen addresses");
                             return done;
                           });
}

response change_cluster(api& a, const request& r) {
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const bool enabled = body->flag("enabled");
  const auto name = body->text("server_name");
  const auto target = body->text("cluster_address");
  const auto token = body->text("cluster_token");
  if (auto good = body->good(); !good) return error(good.error());
  if (!enabled && !name.empty())
    return error(400, "ServerName must be empty when disabling clustering");
  if (!enabled) return a.leave_cluster(r);
  if (name.empty()) return error(400, "ServerName is required when enabling clustering");
  if (name.starts_with("@")) return error(400, "ServerName must not start with @");
  if (!target.empty() || !token.empty()) return join(a, *body);
  return enable(a, r, name);
}

}  // namespace

void add_cluster_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/cluster",
             a.reading([&a](const request&, const captures&, const state_view& s) {
               return show_cluster(a, s);
             }),
             pace::quick);
  routes.add("PUT", "/1.0/cluster",
             [&a](const request& r, const captures&) { return change_cluster(a, r); });
}

}  // namespace muster::http
