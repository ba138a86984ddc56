#include "http/routing/client_routing.hpp"

#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/quotes.hpp"

#include <simdjson.h>

#include <unistd.h>

namespace muster::http {

namespace {

constexpr const char* authorization_source_key = "authorization.scriptlet";

string_map authorization_config(const state_view& s) {
  return s.only<server_config>().value_or(server_config{}).config;
}

/// Replaces the rights that the client's certificate or grants give.
caller with_access(caller client, access may) {
  client.may = may;
  client.is_confined = may == access::restricted;
  client.projects.clear();
  client.who = {client.who.username, client.who.protocol, client.who.address};
  client.roles = nullptr;
  return client;
}

caller denied_because(caller client, std::string reason) {
  client = with_access(std::move(client), access::none);
  client.roles = std::make_shared<state::role_set>();  // denials of known clients are audited
  client.denial = std::move(reason);
  return client;
}

void write_client_details(json_writer& w, const state_view& s, const request& r,
                          const caller& client) {
  const bool is_oidc = client.who.protocol == oidc_protocol;
  w.key("Details").begin_object();
  w.field("Username", is_oidc          ? client.who.username
                      : r.peer.is_unix ? std::to_string(r.peer.uid)
                                       : r.peer.fingerprint);
  w.field("Protocol", is_oidc ? oidc_protocol : r.peer.is_unix ? "unix" : "tls");
  w.field("IsAllProjectsRequest", r.asks("all-projects"))
      .field("ProjectName", api::project_asked(r));
  w.key("Claims").raw(client.claims.empty() ? "{}" : client.claims).end_object();
  if (is_oidc || r.peer.is_unix) return;
  const auto stored = s.by_name<certificate>({}, r.peer.fingerprint);
  w.field("PEM", stored ? stored->pem : r.peer.certificate);
  if (!stored) return;
  w.key("Certificate").begin_object().field("name", stored->name).field("type", stored->type);
  w.field("restricted", stored->restricted).field("projects", stored->projects);
  w.field("certificate", stored->pem).field("description", stored->description).end_object();
}

}  // namespace

bool is_local_administrator(const request& r) {
  return r.peer.is_unix && (r.peer.uid == 0 || r.peer.uid == ::geteuid());
}

std::string client_route(std::string_view client_class, const string_map& config) {
  const auto own = value_in(config, "authorization.client." + std::string(client_class));
  return own.empty() ? value_in(config, "authorization.client.default") : own;
}

bool has_scriptlet_route(const string_map& config) {
  return std::ranges::any_of(config, [](const auto& item) {
    return item.first.starts_with("authorization.client.") && item.second == "scriptlet";
  });
}

caller routed(const request& r, caller client, const string_map& config) {
  const bool is_oidc = client.who.protocol == oidc_protocol;
  if (client.may == access::none && !client.roles) return client;
  const bool is_unrestricted =
      client.may == access::full || (client.may == access::metrics && !client.is_confined);
  client.client_class = r.peer.is_unix    ? "unix"
                        : is_oidc         ? "oidc"
                        : is_unrestricted ? "tls"
                                          : "tls-restricted";
  const auto route = client_route(client.client_class, config);
  if (route == "deny") {
    auto reason = "the server denies all clients of the class " + std::string(client.client_class);
    return denied_because(std::move(client), std::move(reason));
  }
  // No route gives a metrics certificate more than metrics.
  client.is_scripted = route == "scriptlet";
  if (client.may == access::metrics) return client;
  if (client.is_scripted) return with_access(std::move(client), access::none);
  return route == "allow" && !is_unrestricted ? with_access(std::move(client), access::full)
                                              : client;
}

std::string routing_policy(std::string_view client_class, const string_map& config) {
  const auto route = client_route(client_class, config);
  return (client_class == "tls" ? value_in(config, "core.trust_ca_certificates") : "") + route +
         (route == "scriptlet" ? value_in(config, authorization_source_key) : "");
}

result<std::vector<std::string>> scripted_authorization::run(const string_map& config,
                                                             const std::string& query) {
  return process_.run(value_in(config, authorization_source_key), query,
                      [](const auto& level, const auto& line) {
                        log_line(log_part::scriptlet,
                                 named_in<log_level>(log_levels, level).value_or(log_level::info),
                                 "Authorization scriptlet: " + line);
                      });
}

status scripted_authorization::check(const string_map& config) {
  if (value_in(config, authorization_source_key).empty())
    return has_scriptlet_route(config)
               ? fail(errc::bad_request,
                      "Clients are routed to the scriptlet, so authorization.scriptlet must be set")
               : ok();
  const auto loaded = run(config, "{}");
  return loaded ? ok()
                : fail(loaded.error().code,
                       "Cannot set authorization.scriptlet: " + loaded.error().detail);
}

result<std::vector<bool>> scripted_authorization::ask(const state_view& s, const request& r,
                                                      const caller& client,
                                                      const std::vector<permission>& permissions) {
  constexpr std::size_t batch_size = 1000;  // the scriptlet's time limit applies to each batch
  std::vector<bool> granted;
  for (std::size_t first = 0; first < permissions.size(); first += batch_size) {
    json_writer w;
    write_client_details(w.begin_object(), s, r, client);
    w.field("Function", "authorize").key("Calls").begin_array();
    for (auto n = first; n < std::min(first + batch_size, permissions.size()); ++n)
      w.begin_array().value(permissions[n].object).value(permissions[n].entitlement).end_array();
    const auto results = run(authorization_config(s), w.end_array().end_object().take());
    if (!results)
      return fail(errc::forbidden, "the authorization scriptlet failed: " + results.error().detail);
    for (const auto& one : *results) granted.push_back(one == "True");
  }
  granted.resize(permissions.size());
  return granted;
}

caller scripted_authorization::authorize(const state_view& s, const request& r, caller client) {
  if (r.must_not_block)
    return denied_because(std::move(client),
                          "the authorization settings have just changed; repeat the request");
  const auto needs = needs_of(s, r);
  const auto projects =
      needs.project_entitlement.empty() ? std::vector<project>{} : s.all<project>();
  auto asked = needs.required;
  asked.insert(asked.end(), {server_administration, needs.lifts_restrictions});
  for (const auto& one : projects)
    asked.push_back({"project:" + one.name, needs.project_entitlement});
  const auto granted = ask(s, r, client, asked);
  if (!granted) return denied_because(std::move(client), granted.error().detail);
  auto next = granted->begin();
  for (const auto& one : needs.required)
    if (!*next++)
      return denied_because(
          std::move(client),
          "the authorization scriptlet denies " + one.entitlement + " on " + in_quotes(one.object));
  if (client.may == access::metrics) return client;
  if (next[0] || next[1]) return with_access(std::move(client), access::full);
  next += 2;
  client = with_access(std::move(client), access::restricted);
  client.projects = needs.projects;
  for (const auto& one : projects)
    if (*next++) client.projects.push_back(one.name);
  return client;
}

/// Filters the finished text, because another member may have written the page for `?target=`.
void scripted_authorization::filter_metrics(const state_view& s, const request& r, response& page) {
  std::vector<permission> asked;
  std::map<std::string, std::size_t> position_of_object;
  std::vector<std::pair<std::string_view, std::optional<std::size_t>>> lines;
  for (std::string_view rest = page.body; !rest.empty();) {
    const auto line = rest.substr(0, std::min(rest.find('\n'), rest.size() - 1) + 1);
    rest.remove_prefix(line.size());
    auto& position = lines.emplace_back(line, std::nullopt).second;
    const auto needed = permission_for_sample(line);
    if (!needed) continue;
    position = position_of_object.try_emplace(needed->object, asked.size()).first->second;
    if (position == asked.size()) asked.push_back(*needed);
  }
  const auto granted = ask(s, r, *r.principal, asked);
  if (!granted) {
    page = error(granted.error());
    return;
  }
  std::string visible;
  for (const auto& [line, position] : lines)
    if (!position || (*granted)[*position]) visible += line;
  page.body = std::move(visible);
}

void scripted_authorization::filter(const state_view& s, const request& r, response& list) {
  if (list.status != 200 || r.principal->may == access::none) return;
  if (r.way && r.way->row->path == "/1.0/metrics") return filter_metrics(s, r, list);
  if (!lists_protected_objects(r)) return;
  simdjson::dom::parser parser;
  simdjson::dom::array parsed;
  if (parser.parse(list.body)["metadata"].get(parsed) != simdjson::SUCCESS) {
    list = error(500, "Cannot apply the authorization scriptlet: the response is not a list");
    return;
  }
  std::vector<std::string> items;
  std::vector<permission> asked;
  for (const auto item : parsed) {
    const auto& text = items.emplace_back(simdjson::minify(item));
    if (std::string_view url; item.get(url) == simdjson::SUCCESS)
      asked.push_back(permission_for_url(s, r, std::string(url)));
    else if (const auto fields = json_object::parse(text, text.size()))
      asked.push_back(permission_for_item(s, r, *fields));
    else
      asked.push_back(server_administration);
  }
  const auto granted = ask(s, r, *r.principal, asked);
  if (!granted) {
    list = error(granted.error());
    return;
  }
  json_writer w;
  w.begin_array();
  for (std::size_t n = 0; n < items.size(); ++n)
    if ((*granted)[n]) w.raw(items[n]);
  list.body = sync(w.end_array().take()).body;
}

result<std::vector<std::string>> scripted_authorization::users_with_access(
    const state_view& s, const std::string& project, const std::string& instance) {
  const auto config = authorization_config(s);
  if (!has_scriptlet_route(config)) return std::vector<std::string>{};
  json_writer w;
  w.begin_object().field("Function",
                         instance.empty() ? "get_project_access" : "get_instance_access");
  w.key("Calls").begin_array().begin_array().value(project).value(instance).end_array();
  return run(config, w.end_array().end_object().take());
}

}  // namespace muster::http
