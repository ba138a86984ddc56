#include "actors/node/node.hpp"
#include "actors/oidc/tokens.hpp"
#include "actors/rpc/forwarding.hpp"
#include "actors/state/cluster/outdated.hpp"
#include "http/extensions/extensions.hpp"
#include "http/identity/client_authority.hpp"
#include "http/identity/oidc_logins.hpp"
#include "http/routing/api.hpp"
#include "http/routing/client_routing.hpp"
#include "http/routing/push_secrets.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/projects.hpp"
#include "schemas/witnesses.hpp"

#include <cctype>

/// Who may what.
namespace muster::http {

namespace {

// A certificate, or a request to join with the configuration of a member.
constexpr std::size_t certificate_bytes_max = 64u << 10;
constexpr std::size_t join_bytes_max = 256u << 10;

constexpr std::size_t project_connections_default = 256;  ///< fewer than there are workers

/// Guarded by a token.
bool takes_token(const request& r) { return r.way && r.way->row->may == open_to::token; }

bool is_join(const request& r) { return takes_token(r) && r.segments[0] == "internal"; }

/// Returns whether a server that has claimed a valid join token asks for the member-specific keys,
/// as the interactive `incus admin init` does before it joins.
bool asks_for_join_keys(const node::node& server, const request& r) {
  if (r.method != "GET" || r.way->row->path != "/1.0/cluster" || r.peer.fingerprint.empty())
    return false;
  return std::ranges::any_of(server.local_view()->all<token>(), [&](const token& t) {
    return t.kind == token_kind::join && t.claimed_by == r.peer.fingerprint &&
           !state::is_over(t, wall_ms());
  });
}

bool is_read(const request& r) { return r.method == "GET" || r.method == "HEAD"; }

/// SFTP is asked for by GET, and writes all the same; single files go by it.
bool opens_files(const endpoint& asked) {
  return asked.path.ends_with("/sftp") || asked.path.ends_with("/nbd") ||
         asked.path.ends_with("/files");
}

/// `incus webui` shows the page at a port of its user's computer, without TLS, and passes on what
/// the browser says. Nobody else can have made a page of the very port that the browser asks.
/// @param own address of this server: its port has no pages without TLS
bool is_of_own_door(const std::string& origin, const std::string& host, const std::string& own) {
  return host.starts_with("127.0.0.1:") && !own.ends_with(host.substr(host.find(':'))) &&
         origin == "http://" + host;
}

/// An entry of the list is "*", a whole origin, HOST:PORT or HOST.
bool lists_origin(const std::string& list, const std::string& origin) {
  const auto authority = origin.substr(origin.rfind('/') + 1);
  const auto host =
      authority.substr(0, authority.ends_with(']') ? authority.npos : authority.rfind(':'));
  return std::ranges::any_of(units::words(text_rules::lower(list)), [&](const std::string& one) {
    return one == "*" || one == origin || one == authority || one == host;
  });
}

/// A link from elsewhere opens the page in a window of its own, which tells that site nothing.
bool is_link_to_page(const request& r) {
  return r.method == "GET" &&
         (r.segments.empty() || r.segments[0] == "ui" || r.path == "/oidc/login" ||
          r.path == "/oidc/callback") &&
         r.header("sec-fetch-dest") == "document";
}

/// For one request, a client with grants is restricted to the projects in which it has the role
/// that the endpoint needs. That covers other projects that the request names, too.
caller caller_with_roles(const request& r, std::shared_ptr<const state::role_set> roles) {
  caller client;
  if (roles->in_cluster == access_role::admin) {
    client.may = access::full;
  } else if (!roles->empty()) {
    client.may = access::restricted;
    client.who.role = std::max(r.way ? r.way->row->needs : access_role::admin, access_role::viewer);
    client.projects = roles->projects_with(client.who.role);
    client.is_confined = roles->in_cluster == access_role::none;
  }
  client.roles = std::move(roles);
  return client;
}

caller oidc_caller(const request& r, const state_view& s, std::string name,
                   std::vector<object_id> grants) {
  auto client =
      caller_with_roles(r, std::make_shared<state::role_set>(state::roles_of_grants(s, grants)));
  client.who.username = std::move(name);
  client.who.protocol = oidc_protocol;
  client.who.grants = std::move(grants);
  return client;
}

/// Explains a refusal to a client with grants.
std::string missing_role(const request& r, const caller& asks) {
  if (!asks.denial.empty()) return ": " + asks.denial;
  if (!asks.provider_error.empty()) return ": " + asks.provider_error;
  if (!asks.roles || !r.way || r.way->row->may == open_to::members) return {};
  if (asks.roles->empty()) return ": you have no role. Ask an admin to run muster access grant";
  const auto& row = *r.way->row;
  const auto needs = ": the request needs the role " + state::role_name(row.needs);
  if (row.may == open_to::whole) return needs + " for the whole cluster";
  if (row.may == open_to::bounded || row.may == open_to::named) return needs;
  if (asks.sees(api::project_asked(r)) && row.may == open_to::owned)
    return std::string(": networks that projects share need the role ") +
           (is_read(r) ? "viewer" : "admin") + " for the whole cluster";
  if (asks.sees(api::project_asked(r))) return needs + " in the project that holds the object";
  return needs + " in project " + in_quotes(api::project_asked(r));
}

std::vector<std::string> projects_in_header(const std::string& header) {
  std::vector<std::string> all;
  for (const auto& item : units::list(header))
    if (auto name = percent_decode(item, false); name && !name->empty()) all.push_back(*name);
  return all;
}

/// Restores the projects of a restricted client for a step of its request. The list can be too long
/// for a header.
void restore_projects(const request& r, const state_view& s, requestor& who) {
  if (rpc::has_inline_rights(who)) {
    who.projects = projects_in_header(r.header("x-muster-asked-projects"));
    return;
  }
  const auto client = s.row<certificate>({}, who.certificate_id);
  who.role = named_in<access_role>(state::role_names, r.header("x-muster-asked-role"))
                 .value_or(access_role::none);
  const auto roles =
      client ? state::roles_of_certificate(s, *client) : state::roles_of_grants(s, who.grants);
  who.projects =
      roles.projects_with(who.role == access_role::none ? access_role::operator_role : who.role);
  if (who.projects.empty() && who.role != access_role::none) who.kind = principal_kind::untrusted;
}

caller client_of(const request& r, const node::trusted& who) {
  const auto now_s = static_cast<std::int64_t>(wall_ms() / 1000);
  if (now_s < who.good_from_s || now_s > who.good_until_s) return {};
  const auto& c = *who.client;
  if (c.type != "client" && c.type != "metrics") return {};
  caller client{c.restricted ? access::restricted : access::full, {}, c.restricted};
  if (c.type == "metrics") client.may = access::metrics;
  if (c.restricted) client.projects = c.projects;
  std::erase(client.projects, every_project);  // the first release stored any name

  if (who.roles) client = caller_with_roles(r, who.roles);
  client.who.certificate_id = c.head.id;
  return client;
}

/// Returns the fingerprint of the trusted client certificate whose key has signed the request's
/// bearer token.
std::optional<std::string> token_signer(const node::node& server, const request& r) {
  constexpr std::string_view scheme = "bearer ";
  const auto header = r.header("authorization");
  if (r.peer.is_unix || !text_rules::lower(header).starts_with(scheme) ||
      server.find_trusted(r.peer.fingerprint))
    return std::nullopt;
  return oidc::verify_certificate_token(header.substr(scheme.size()), wall_ms(),
                                        [&](const std::string& fingerprint) {
                                          const auto known = server.find_trusted(fingerprint);
                                          return known && known->client ? known->client->pem : "";
                                        });
}

principal_kind principal_kind_of(access may) {
  if (may == access::member) return principal_kind::system;
  if (may == access::full) return principal_kind::administrator;
  return may == access::restricted ? principal_kind::restricted : principal_kind::untrusted;
}

/// Returns the name, protocol and address of who asks, or of the client that a member speaks for.
requestor identity_of(const request& r) {
  if (r.peer.is_unix) return {r.peer.uid == 0 ? "root" : std::to_string(r.peer.uid), "unix", "@"};
  for (const std::string told : {"x-incus-forwarded-", "x-muster-asked-"})
    if (const auto forwarded = r.header(told + "username"); !forwarded.empty())
      return {forwarded, r.header(told + "protocol"), r.header(told + "address")};
  return {r.peer.fingerprint, "tls", r.peer.address};
}

}  // namespace

std::vector<std::string> caller::seen_of(std::vector<std::string> urls) const {
  if (may == access::full || may == access::member) return urls;
  std::erase_if(urls, [this](const std::string& url) {
    request r;
    r.target = url;
    if (!parse_target(r)) return true;
    const bool is_project = r.segments.size() == 3 && r.segments[1] == "projects";
    return !sees(is_project ? r.segments[2] : api::project_asked(r));
  });
  return urls;
}

bool api::is_of_member(const request& r) const {
  if (r.peer.is_unix || r.peer.fingerprint.empty()) return false;
  const auto who = node_.find_trusted(r.peer.fingerprint);
  return who && who->member;
}

/// Only members speak for others.
void api::take_identity(request& r) const {
  if (auto signer = token_signer(node_, r)) r.peer.fingerprint = *std::move(signer);
  for (const std::string prefix : {"x-incus-forwarded-", "x-muster-asked-"}) {
    const auto first = r.headers.lower_bound(prefix);
    if (first == r.headers.end() || !first->first.starts_with(prefix) || is_of_member(r)) continue;
    for (const char* name :
         {"username", "protocol", "address", "rights", "grants", "role", "projects"})
      r.headers.erase(prefix + name);
  }
}

caller api::rights_by_token(const request& r) const {
  const auto token = logins_->identify(r);
  if (!token) return {};
  if (!token->user)
    return {.projects = {},
            .token_error = token->is_bearer ? token->user.error().detail : "",
            .needs_provider = token->needs_provider};
  const auto view = node_.local_view();
  auto client = oidc_caller(r, *view, token->user->name,
                            state::grants_of_user(*view, token->user->name, token->user->groups));
  client.claims = token->user->claims;
  return client;
}

std::vector<std::string> api::log_in(request& r) {
  if (!authenticate(r).needs_provider || r.must_not_block) return {};
  auto cookies = logins_->consult_provider(r);
  auto asks = authenticate(r);
  if (cookies) return *cookies;
  asks.provider_error = "the OIDC provider is unavailable (" + cookies.error().detail + ")";
  if (!asks.token_error.empty()) asks.token_error += ", and " + asks.provider_error;
  r.principal = std::make_shared<const caller>(std::move(asks));
  return {};
}

bool api::is_trusted_by_authority(const peer_info& peer) const {
  if (!authority_->is_configured() ||
      !units::is_true(value_in(server_config_now(), "core.trust_ca_certificates")) ||
      authority_->verify(peer.certificate) != client_authority::verdict::issued)
    return false;
  // A renewed or re-encoded certificate must not escape the restrictions of its trust store entry.
  const auto key = authority_->public_key_of(peer.certificate);
  return std::ranges::none_of(
      node_.local_view()->all<certificate>(),
      [&](const certificate& stored) { return authority_->public_key_of(stored.pem) == key; });
}

caller api::rights_by_credentials(const request& r, const node::trusted* known) const {
  if (r.peer.is_unix || (!known && is_trusted_by_authority(r.peer))) return {access::full, {}};
  if (!known) return rights_by_token(r);
  if (authority_->verify(known->client->pem) != client_authority::verdict::revoked)
    return client_of(r, *known);
  const auto& loaded = authority_->load_status();
  return {.projects = {},
          .denial = loaded ? "the CA has revoked the certificate" : loaded.error().detail};
}

caller api::rights_of(const request& r) const {
  if (is_local_administrator(r)) return {access::full, {}};
  const auto known =
      r.peer.fingerprint.empty() ? std::nullopt : node_.find_trusted(r.peer.fingerprint);
  if (known && known->member) return forwarded_rights(r);
  if (auto pushed = known ? std::nullopt : image_pushes_->rights_of(r)) {
    pushed->is_scripted = false;  // the scriptlet has allowed the push when the secret was issued
    return *std::move(pushed);
  }
  return routed(r, rights_by_credentials(r, known ? &*known : nullptr), server_config_now());
}

/// A client for which a member speaks has the rights that it has here, unless the request carries
/// them.
caller api::forwarded_rights(const request& r) const {
  const auto protocol = r.header("x-incus-forwarded-protocol");
  if (protocol.empty()) return {access::member, {}};
  if (requestor sent; rpc::read_rights(r.header("x-incus-forwarded-rights"), sent)) {
    if (sent.kind == principal_kind::restricted)
      return {access::restricted, projects_in_header(r.header("x-incus-forwarded-projects")), true};
    return {sent.kind == principal_kind::administrator ? access::full : access::none, {}};
  }
  if (protocol == "unix") return {access::full, {}};
  if (protocol == oidc_protocol)
    return oidc_caller(r, *node_.local_view(), r.header("x-incus-forwarded-username"),
                       rpc::parse_grant_list(r.header("x-incus-forwarded-grants")));
  if (protocol != "tls") return {};
  const auto who = node_.find_trusted(r.header("x-incus-forwarded-username"));
  if (!who) return {};
  return who->member ? caller{access::member, {}} : client_of(r, *who);
}

/// A member that does a step of a client's request has its own rights on the route, but the
/// commands of that step carry the client's.
requestor api::principal_of(const request& r, const caller& rights) const {
  auto who = identity_of(r);
  const bool is_step = rights.may == access::member && who.username != r.peer.fingerprint;
  if (is_step && rpc::read_rights(r.header("x-muster-asked-rights"), who)) {
    who.grants = rpc::parse_grant_list(r.header("x-muster-asked-grants"));
    if (who.kind == principal_kind::restricted) restore_projects(r, *node_.local_view(), who);
    return who;
  }
  auto client = rights;
  if (is_step && who.protocol == "tls") {  // from a member of an earlier release
    const auto known = node_.find_trusted(who.username);
    if (!known || !known->member) client = known ? client_of(r, *known) : caller{};
  }
  if (client.who.protocol == oidc_protocol) who = {client.who.username, oidc_protocol, who.address};
  who.kind = principal_kind_of(client.may);
  who.grants = std::move(client.who.grants);
  who.role = client.who.role;
  who.certificate_id = client.who.certificate_id;
  who.projects = std::move(client.projects);
  return who;
}

const caller& api::authenticate(request& r) const {
  take_identity(r);
  auto resolved = rights_of(r);
  if (resolved.is_scripted)
    resolved = authorization_->authorize(*node_.local_view(), r, std::move(resolved));
  resolved.who = principal_of(r, resolved);
  r.principal = std::make_shared<const caller>(std::move(resolved));
  return *r.principal;
}

caller api::caller_of(const request& r) { return r.principal ? *r.principal : caller{}; }

requestor api::requestor_of(const request& r) {
  return r.principal ? r.principal->who : requestor{"", "", "", principal_kind::untrusted};
}

bool api::is_stranger(const peer_info& peer) const {
  return !peer.is_unix && (peer.fingerprint.empty() || !node_.find_trusted(peer.fingerprint)) &&
         !is_trusted_by_authority(peer);
}

std::vector<connection_share> api::shares_of(const peer_info& peer) const {
  const auto known = node_.find_trusted(peer.fingerprint);
  if (!known || !known->client) return {};
  if (known->roles) return shares_in(known->roles->projects_with(access_role::viewer));
  return known->client->restricted ? shares_in(known->client->projects)
                                   : std::vector<connection_share>{};
}

std::optional<std::vector<connection_share>> api::shares_by_token(const request& r) const {
  if (const auto pushed = image_pushes_->rights_of(r))
    return pushed->may == access::restricted ? shares_in(pushed->projects)
                                             : std::vector<connection_share>{};
  auto peer = r.peer;
  if (auto signer = token_signer(node_, r)) {
    peer.fingerprint = *std::move(signer);
    return shares_of(peer);
  }
  const auto roles = is_stranger(r.peer) ? rights_by_token(r).roles : nullptr;
  if (const auto route = roles ? client_route("oidc", server_config_now()) : "";
      route == "allow" || route == "scriptlet")
    return route == "allow" ? shares_in({every_project}) : shares_in({});
  if (!roles || roles->empty()) return std::nullopt;
  return shares_in(roles->projects_with(access_role::viewer));
}

std::vector<connection_share> api::shares_in(const std::vector<std::string>& projects) const {
  if (std::ranges::count(projects, every_project) != 0) return {};
  if (projects.empty())
    return {{"", project_connections_default,
             "Cannot accept the connection: certificates without a project have too many "
             "connections to this member. Close some of them"}};
  const auto view = node_.local_view();
  std::vector<connection_share> shares;
  for (const auto& name : projects) {
    const auto config = view->by_name<project>({}, name).value_or(project{}).config;
    const auto most =
        units::number(value_in(config, "limits.connections")).value_or(project_connections_default);
    shares.push_back({name, most,
                      "Cannot accept the connection: project " + in_quotes(name) +
                          " has reached its limit of " + std::to_string(most) +
                          " connections to this member. Close some, or ask the operator to raise "
                          "limits.connections"});
  }
  return shares;
}

/// A page of another site has a browser show its user's certificate. What a browser says of where
/// the request comes from counts for every request; an origin, for those that change something.
/// The configured origin passes in both cases.
bool api::is_foreign(const request& r, bool is_upgrade) const {
  const auto site = text_rules::lower(r.header("sec-fetch-site"));
  const auto origin = text_rules::lower(r.header("origin"));
  if (site.empty() || site == "same-origin" || site == "none") {
    if (r.peer.is_unix || (is_read(r) && !is_upgrade) || r.method == "OPTIONS") return false;
    const auto host = text_rules::lower(r.header("host"));
    if (origin.empty() || origin == "https://" + host || origin == "wss://" + host) return false;
    if (is_of_own_door(origin, host, node_.address())) return false;
  }
  if (origin.empty()) return true;
  const auto config = server_config_now();
  const auto allowed = value_in(config, "core.https_allowed_origin");
  if (const auto more = value_in(config, "core.https_allowed_websocket_origin");
      is_upgrade && !more.empty())
    return !lists_origin(more, origin);
  return allowed != "*" && (allowed.empty() || text_rules::lower(allowed) != origin);
}

/// What a browser lets a page of another site do.
std::map<std::string, std::string> api::cross_site_headers(const request& r) const {
  if (r.header("origin").empty() || r.segments.empty() || r.segments[0] == "internal") return {};
  const auto config = server_config_now();
  std::map<std::string, std::string> shown;
  for (const auto& [key, header] : {std::pair{"origin", "Origin"},
                                    {"methods", "Methods"},
                                    {"headers", "Headers"},
                                    {"credentials", "Credentials"}})
    if (const auto value = value_in(config, std::string("core.https_allowed_") + key);
        !value.empty())
      shown[std::string("Access-Control-Allow-") + header] = value;
  return shown;
}

/// Whoever changes what lies in a project must see that one, not only the one it is asked for.
bool api::sees_home(const request& r, const caller& asks) const {
  if (!asks.sees(project_asked(r))) return false;
  const auto& feature = r.way->row->feature;
  if (feature.empty() || (is_read(r) && !opens_files(*r.way->row))) return true;
  const auto view = node_.local_view();
  const auto home = project_of(*view, r, feature);
  return home && asks.sees(project_name(*view, home));
}

/// Whether its project has objects of its own of the kind that is asked for.
bool api::has_own(const request& r) const {
  const auto view = node_.local_view();
  const auto home = project_of(*view, r, r.way->row->feature);
  return home && home == project_of(*view, r, "") && project_name(*view, home) != default_project;
}

bool api::may_bounded(const request& r, const caller& asks) const {
  const bool asks_for_all = r.asks("all-projects");
  if (r.way->row->may == open_to::token) return true;
  if (asks.roles ? asks.projects.empty() : r.way->row->needs == access_role::admin) return false;
  switch (r.way->row->may) {
    case open_to::anybody:
    case open_to::health:
    case open_to::token:
    case open_to::metrics:
    case open_to::bounded:
      return true;
    case open_to::listed:
      return asks_for_all || asks.sees(project_asked(r));
    case open_to::published:
      if (asks_for_all && r.found.empty()) return true;  // a list, which leaves out other projects
      return !asks_for_all && sees_home(r, asks);
    case open_to::project:
      return !asks_for_all && sees_home(r, asks);
    case open_to::named:
      return asks.sees(r.found.at("name"));
    case open_to::owned:
      return !asks_for_all && sees_home(r, asks) &&
             (has_own(r) || (is_read(r) && asks.sees(every_project)));
    case open_to::itself:
      return asks.who.certificate_id && !r.found.at("fingerprint").empty() &&
             r.peer.fingerprint.starts_with(r.found.at("fingerprint"));
    case open_to::whole:
      return asks.sees(every_project);
    case open_to::members:
      return false;
  }
  return false;
}

/// Of a request that was looked up.
bool api::may(const request& r, const caller& asks) const {
  const bool is_whole = asks.may == access::full || asks.may == access::member;
  if (!r.way) return is_whole;
  const auto may = r.way->row->may;
  if (may == open_to::members) return is_whole && (r.peer.is_unix || is_of_member(r));
  if (is_whole || may == open_to::anybody || may == open_to::health) return true;
  if (may == open_to::metrics &&
      value_in(server_config_now(), "core.metrics_authentication") == "false")
    return true;
  if (asks.may != access::restricted && asks_for_join_keys(node_, r)) return true;
  if (asks.may == access::none) return may == open_to::token || may == open_to::published;
  if (asks.may == access::metrics) return may == open_to::metrics;
  return asks.may == access::restricted && may_bounded(r, asks);
}

std::optional<response> api::refused(const request& r, const caller& asks) const {
  if (asks.may == access::none)
    if (auto gone = told_removed(r)) return gone;
  if (r.method == "OPTIONS") return std::nullopt;  // a browser's, which shows no certificate
  const bool is_hidden = r.peer.only_metrics && r.way && r.way->row->may != open_to::metrics &&
                         r.way->row->may != open_to::health;
  if (r.is_nowhere) return error(404, explain_unknown_path(r.segments));
  if (is_hidden) return error(404, "not found");
  if (is_foreign(r, false) && !is_link_to_page(r))
    return error(403,
                 "not authorized: the request is from a page of another site, which "
                 "core.https_allowed_origin does not name");
  if (!is_read(r) && r.query.contains("placement") && !is_of_member(r))
    return error(400, "the \"placement\" parameter is reserved for cluster members");
  if (!asks.token_error.empty()) return logins_->challenge(asks.token_error);
  if (!may(r, asks)) return error(403, "not authorized" + missing_role(r, asks));
  const bool stores_files = r.method == "POST" && r.way &&
                            (r.way->row->path == "/1.0/images" ||
                             r.way->row->path == "/1.0/images/{fingerprint}/refresh" ||
                             (is_upload(r) && r.parameter("target").empty() &&
                              !r.path.ends_with("/files") && !r.path.ends_with("/templates")));
  if (stores_files && is_witness(*node_.local_view(), node_.self()))
    return error(witness_refusal(node_.name()));
  return std::nullopt;
}

admission api::admit(request& r) const {
  take_identity(r);
  routes_.look_up(r);
  admission a;
  if (!is_upload(r)) a.body_bytes_max = bounds::body_bytes_max;
  const auto asks = rights_of(r);
  if (asks.may == access::none && is_of_member(r)) return a;  // it may be known after a read index
  if (asks.is_scripted) return a;  // the scriptlet may block, so it runs with the handler
  if (!asks.needs_provider) a.refusal = refused(r, asks);
  if (a.refusal && a.refusal->status == 403) audit_denial(r, asks);
  if (asks.may == access::none) {
    a.body_bytes_max = is_join(r) ? join_bytes_max : certificate_bytes_max;
    a.is_stranger = true;
  }
  return a;
}

}  // namespace muster::http
