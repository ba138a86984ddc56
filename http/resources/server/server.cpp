#include "actors/events/exchange/event_routes.hpp"
#include "actors/host/hardware.hpp"
#include "actors/host/limits/host_features.hpp"
#include "actors/host/net_interfaces.hpp"
#include "actors/host/personalities.hpp"
#include "actors/node/node.hpp"
#include "actors/node/runtime.hpp"
#include "actors/oidc/tokens.hpp"
#include "actors/pools/pool_driver.hpp"
#include "actors/pools/volumes/server_folders.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/state/planned_stops.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/networks/applied_changes.hpp"
#include "http/config/server_keys.hpp"
#include "http/config/service_keys.hpp"
#include "http/extensions/extensions.hpp"
#include "http/identity/client_authority.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/scriptlet/placement_scripts.hpp"
#include "http/routing/client_routing.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"

#include <set>
#include <sys/utsname.h>
#include <unistd.h>

namespace muster::http {

namespace {

/// With `direct_backup`, the 7.0 client streams all exports, and leaves out `--target` for a
/// volume. While the cluster would have to refuse such a request, the extension is hidden, and the
/// client stores a backup instead. The volumes of a restricted project do not count for admins.
std::vector<std::string> usable_extensions(const state_view& s, const caller& who) {
  bool can_stream = s.only<cluster>().value_or(cluster{}).level >= levels::sixth;
  std::set<std::tuple<project_id, object_id, std::string>> names;
  const auto counts = [&](project_id id) {
    const auto in = s.row<project>({}, {id.value}).value_or(project{});
    return who.sees(in.name) &&
           !(state::is_restricted(in) && who.sees(std::string(default_project)));
  };
  s.each(table::volume, std::nullopt, [&](const object& row) {
    const auto& v = std::get<volume>(row);
    can_stream =
        can_stream && (v.content == "iso" || names.emplace(v.head.project, v.pool, v.name).second ||
                       !counts(v.head.project));
    return can_stream;
  });
  auto all = announced_extensions();
  if (!can_stream)
    std::erase_if(all, [](const std::string& name) {
      return name == "direct_backup" || name == "backup_iso";
    });
  return all;
}

/// What its users set.
string_map own_config(const state_view& s, member_id of) {
  auto own = s.row<member>({}, {of.value}).value_or(member{}).own_config;
  std::erase_if(own, [](const auto& item) { return item.first.starts_with("volatile."); });
  return own;
}

string_map config_with_own(const state_view& s, api& a, const addresses& where) {
  const auto& n = a.server();
  auto config = s.only<server_config>().value_or(server_config{}).config;
  config.merge(own_config(s, n.self()));
  const auto c = s.only<cluster>();
  if (!where.core.empty()) config["core.https_address"] = where.core;
  if (!where.cluster.empty() && (!a.addresses().is_fixed() || (c && c->enabled)))
    config["cluster.https_address"] = where.cluster;
  return config;
}

std::string writable(const string_map& config) {
  json_writer w;
  w.begin_object().field("config", config);
  return w.end_object().take();
}

/// As Incus calls it.
std::string event_mode(api& a) {
  const auto running = a.server().now();
  const auto self = a.server().self();
  const auto hub =
      running ? events::event_hub_for(self, *(*running)->facts(), a.online()) : member_id{};
  return !hub ? "full-mesh" : hub == self ? "hub-server" : "hub-client";
}

void write_used_drivers(json_writer& w, const state_view& s) {
  std::set<std::string> used;
  for (const auto& pool : s.all<storage_pool>()) used.insert(pool.driver);
  std::string names;
  std::string versions;
  for (const auto& name : used) {
    names += (names.empty() ? "" : " | ") + name;
    versions += versions.empty() ? "1" : " | 1";
  }
  w.field("storage", names).field("storage_version", versions);
}

void write_environment(json_writer& w, api& a, const request& r, const state_view& s) {
  const auto& n = a.server();
  utsname u{};
  ::uname(&u);
  const auto shown = n.shown_pair();
  const auto print = tls::fingerprint_of(shown.certificate);
  const auto c = s.only<cluster>();
  w.key("environment").begin_object();
  const auto [host, port] = tls::split_address(n.address());
  const bool listens = !n.address().empty();
  w.field("addresses", listens ? host::reachable_at(host, port) : std::vector<std::string>{});
  w.field("architectures", host::supported_architectures());
  w.field("certificate", shown.certificate).field("certificate_fingerprint", print ? *print : "");
  auto [driver, version] = a.drivers().containers->program();
  if (const auto [name, of_vms] = a.drivers().vms->program(); !of_vms.empty()) {
    driver += " | " + name;
    version += " | " + of_vms;
  }
  w.field("driver", driver)
      .field("driver_version", version)
      .field("firewall", host::has_program("nft") ? "nftables" : "");
  w.field("kernel", u.sysname).field("kernel_architecture", u.machine);
  w.field("kernel_features", instances::kernel_features());
  w.field("kernel_version", u.release);
  w.field("lxc_features", instances::lxc_features());
  w.field("os_name", host::os_release_field("NAME"))
      .field("os_version", host::os_release_field("VERSION_ID"));
  const auto asked = api::project_asked(r);
  w.field("project", api::caller_of(r).sees(asked) ? asked : std::string(default_project))
      .field("server", "incus");
  w.field("server_clustered", c && c->enabled).field("server_event_mode", event_mode(a));
  w.field("server_name", n.name()).field("server_pid", static_cast<std::int64_t>(::getpid()));
  w.field("server_version", node::version);
  write_used_drivers(w, s);
  w.key("storage_supported_drivers").begin_array();
  for (const auto& name : keeper::available_pool_drivers())
    w.begin_object()
        .field("Name", name)
        .field("Version", "1")
        .field("Remote", is_shared_driver(name))
        .end_object();
  w.end_array().end_object();
}

response show_server(api& a, const request& r, const state_view& s) {
  const auto may = a.access_of(r);
  const bool trusted = may != access::none && may != access::metrics &&
                       (r.peer.is_unix || !r.query.contains("public"));
  const bool is_whole = may == access::full || may == access::member;
  json_writer w;
  w.begin_object();
  const auto config = config_with_own(s, a, a.addresses().now());
  if (trusted && is_whole)
    w.field("config", config);
  else
    w.key("config").begin_object().end_object();
  w.field("api_extensions", usable_extensions(s, api::caller_of(r)))
      .field("api_status", "stable")
      .field("api_version", "1.0");
  w.field("auth", trusted ? "trusted" : "untrusted").field("public", false);
  w.key("auth_methods").begin_array().value("tls");
  if (oidc::settings::from(config).is_enabled()) w.value(oidc_protocol);
  w.end_array();
  const auto who = api::requestor_of(r);
  if (trusted || who.protocol == oidc_protocol)
    w.field("auth_user_name", who.username).field("auth_user_method", who.protocol);
  if (trusted) write_environment(w, a, r, s);
  w.end_object();
  auto answer = sync(w.take());
  if (trusted && is_whole) answer.headers["ETag"] = etag_of(writable(config));
  return answer;
}

/// Where this server listens is only compared.
status check_addresses(const string_map& sent, const std::string& own) {
  for (const auto& [key, value] : sent)
    if (is_address_key(key) && !value.empty() &&
        tls::canonical_address(value) != tls::canonical_address(own))
      return fail(errc::bad_request,
                  "Changing " + key + " is currently not supported: it is set by --address");
  return ok();
}

/// What is there and not sent is unset, but for user.* keys, as Incus 6.0 does.
void unset_others(string_map& changes, const string_map& stored, const string_map& sent) {
  for (const auto& [key, value] : stored)
    if (!key.starts_with("user.") && !sent.contains(key)) changes[key] = "";
}

void drop_unchanged(string_map& changes, const string_map& stored) {
  std::erase_if(changes, [&](const auto& item) {
    const auto at = stored.find(item.first);
    return item.second == (at == stored.end() ? std::string{} : at->second);
  });
}

/// Where this server listens changes at once; the answer still goes out by the old connection.
status move_listeners(api& a, const request& r, const string_map& sent) {
  const auto state = a.server().read(node::freshness::usual);
  if (!state) return state.error();
  if (auto match = check_etag(
          r, [&] { return writable(config_with_own(*state->state, a, a.addresses().now())); });
      !match)
    return match;
  const bool is_whole = r.method == "PUT";
  const auto metrics = sent.find("core.metrics_address");
  if (metrics != sent.end() || is_whole)
    if (auto moved =
            a.addresses().serve_metrics(metrics == sent.end() ? std::string{} : metrics->second);
        !moved)
      return moved;
  if (const std::string key = "cluster.transfer_address"; sent.contains(key) || is_whole)
    if (auto moved = a.addresses().serve_transfers(value_in(sent, key)); !moved) return moved;
  if (a.addresses().is_fixed()) return ok();
  auto wanted = after_config(a.addresses().now(), sent, is_whole, a.server().is_clustered());
  return wanted ? a.addresses().set(*wanted) : status(wanted.error());
}

/// Members of older builds would ignore these keys.
status check_transfer_keys(const state_view& s, const string_map& sent) {
  if (const std::string key = "instances.placement.tie_break";
      s.cluster_level() < levels::seventh && value_in(sent, key) == "random")
    return fail(errc::bad_request, "Cannot set " + key + ": upgrade all cluster members first");
  if (const std::string key = fence::grace_key;
      s.cluster_level() < levels::seventh && !value_in(sent, key).empty())
    return fail(errc::bad_request, "Cannot set " + key + ": upgrade all cluster members first");
  if (s.only<cluster>().value_or(cluster{}).level >= levels::sixth) return ok();
  for (const std::string key :
       {"network.hwaddr_pattern", "cluster.move_bandwidth", "cluster.sync_bandwidth",
        "cluster.transfer_address", "cluster.drill.schedule", "cluster.drill.vault_schedule",
        "cluster.healing_suspended", "cluster.healing_watchdog", "cluster.healing_watchdog_timeout",
        "instances.tpm.platform_cert", "instances.tpm.platform_key"})
    if (!value_in(sent, key).empty())
      return fail(errc::bad_request, "Cannot set " + key + ": upgrade all cluster members first");
  return ok();
}

/// One that is stored already was found good.
status check_scriptlet(api& a, const string_map& wanted) {
  constexpr const char* key = "instances.placement.scriptlet";
  const auto source = value_in(wanted, key);
  const auto stored = a.server().local_view()->only<server_config>().value_or(server_config{});
  if (source.empty() || source == value_in(stored.config, key)) return ok();
  auto good = a.scripts().check(source);
  if (good) return good;
  return fail(good.error().code,
              "cannot set '" + std::string(key) + "' to '…': " + good.error().detail);
}

bool changes_authorization(const string_map& next, const string_map& stored) {
  const auto differs = [&](const auto& item) {
    const auto& key = item.first;
    return (key.starts_with("authorization.") || key == "core.trust_ca_certificates") &&
           value_in(next, key) != value_in(stored, key);
  };
  return std::ranges::any_of(next, differs) || std::ranges::any_of(stored, differs);
}

status check_authorization(api& a, const string_map& next, const string_map& stored) {
  if (a.server().local_view()->only<cluster>().value_or(cluster{}).level < levels::sixth)
    return fail(errc::bad_request,
                "Cannot set authorization.* or core.trust_ca_certificates: upgrade all cluster "
                "members first");
  if (const std::string key = "core.trust_ca_certificates";
      !value_in(next, key).empty() && !stored.contains(key) && !a.authority().is_configured())
    return fail(errc::bad_request, "Cannot set " + key +
                                       ": put the CA's certificate into server.ca in the data "
                                       "directory of each member, and restart musterd");
  return a.authorization().check(next);
}

/// Of the keys that name volumes, what they were before a change; empty: it changes none.
string_map volumes_before(const string_map& changes, const string_map& own) {
  string_map before;
  for (const auto key : state::volume_keys)
    if (const std::string name(key); changes.contains(name)) before[name] = value_in(own, name);
  return before;
}

/// What lies in these volumes has moved when this is answered; if it cannot, nothing has changed.
response after_move(api& a, const request& r, string_map before) {
  response answer;
  answer.later = [&a, r = r.keep(), before = std::move(before)](const deliver& give) {
    give([=, &a]() -> response {
      const auto settle = [&] {
        return volumes::settle_server_folders(*a.server().local_view(), a.server().self(),
                                              a.server().data_dir());
      };
      auto moved = settle();
      if (moved) return empty_sync();
      set_config back;
      back.own_of = a.server().self();
      back.own_changes = before;
      if (a.submit(*r, back)) (void)settle().ok();
      return error(moved.error());
    });
  };
  return answer;
}

/// Once the DNS server of this member listens where it is to.
response after_dns(api& a) {
  response answer;
  answer.later = [&a](const deliver& give) {
    give([&a] {
      const auto failed =
          workflows::names_that_failed(a.work(), {table::member, {}, {a.server().self().value}},
                                       workflows::wait_for_local_networks(a.work()));
      return failed ? naming_missing(empty_sync(), *failed) : error(failed.error());
    });
  };
  return answer;
}

/// PUT gives all keys, PATCH gives some. Keys of one member are those of the member that answers.
response change_config(api& a, const request& r) {
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto sent = body->map("config").value_or(string_map{});
  if (auto good = body->good(); !good) return error(good.error());
  const auto kept = a.server().local_view()->only<server_config>().value_or(server_config{});
  auto checked = checked_config(sent, kept.config);
  if (!checked) return error(checked.error());
  if (auto good = check_scriptlet(a, checked->global); !good) return error(good.error());
  if (auto good = check_transfer_keys(*a.server().local_view(), sent); !good)
    return error(good.error());
  if (has_service_keys(sent)) {
    const auto now = a.server().read(node::freshness::strict);
    if (auto good =
            now ? check_service_keys(*now->state, checked->global, r.method == "PUT") : now.error();
        !good)
      return error(good.error());
  }
  auto next = checked->global;
  if (r.method != "PUT") next.insert(kept.config.begin(), kept.config.end());
  const bool affects_rights = changes_authorization(next, kept.config);
  if (auto good = affects_rights ? check_authorization(a, next, kept.config) : ok(); !good)
    return error(good.error());
  const auto before = a.addresses().now();  // what If-Match speaks of
  const auto how = [&a, before, sent, checked = *checked](const request& q,
                                                          const state_view& s) -> api::change {
    auto& n = a.server();
    if (auto match = check_etag(q, [&] { return writable(config_with_own(s, a, before)); }); !match)
      return error(match.error());
    if (a.addresses().is_fixed())
      if (auto good = check_addresses(sent, n.address()); !good) return error(good.error());
    const auto stored = s.only<server_config>().value_or(server_config{});
    const auto own = own_config(s, n.self());
    set_config change;
    change.changes = checked.global;
    change.own_of = n.self();
    change.own_changes = checked.own;
    const bool is_put = q.method == "PUT";
    if (is_put) {
      unset_others(change.changes, stored.config, sent);
      unset_others(change.own_changes, own, sent);
    }
    drop_unchanged(change.changes, stored.config);
    drop_unchanged(change.own_changes, own);
    if (!value_in(change.changes, fence::suspended_until_key).empty())
      return error(400, "Cannot set cluster.healing_suspended_until: run muster failover suspend");
    // A suspension that is set or unset directly has no end.
    if (stored.config.contains(fence::suspended_until_key) &&
        (change.changes.contains(fence::suspended_key) ||
         (!is_put && sent.contains(fence::suspended_key))))
      change.changes[fence::suspended_until_key] = "";
    if (change.changes.empty() && change.own_changes.empty()) return empty_sync();
    if (is_put || !q.header("if-match").empty()) change.expected = stored.head.modified;
    auto moves = volumes_before(change.own_changes, own);
    auto done = !moves.empty() ? after_move(a, q, std::move(moves))
                : change.own_changes.contains("core.dns_address") ? after_dns(a)
                                                                  : empty_sync();
    return {std::move(change), std::move(done)};
  };
  if (auto moved = move_listeners(a, r, sent); !moved) return error(moved.error());
  return affects_rights ? a.change_everywhere(r, how) : a.changing(r, how);
}

}  // namespace

void add_server_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/metadata/configuration",
             [](const request&, const captures&) { return sync(configuration_json()); });
  const auto show = a.reading([&a](const request& r, const captures&, const state_view& s) {
    return show_server(a, r, s);
  });
  routes.add(
      "GET", "/1.0",
      [&a, show](const request& r, const captures& c) {
        return a.access_of(r) == access::none ? show_server(a, r, *a.server().local_view())
                                              : show(r, c);
      },
      pace::quick);
  for (const char* method : {"PUT", "PATCH"})
    routes.add(method, "/1.0",
               [&a](const request& r, const captures&) { return change_config(a, r); });
}

}  // namespace muster::http
