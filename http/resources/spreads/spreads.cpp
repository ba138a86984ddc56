#include "actors/host/bridge_state.hpp"
#include "actors/host/instance_devices/vlans.hpp"
#include "actors/host/net_interfaces.hpp"
#include "actors/networks/drivers/host_settings.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/pools/pool_driver.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/networks/applied_changes.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/spreads/spread_json.hpp"
#include "http/resources/spreads/spread_wishes.hpp"
#include "http/resources/spreads/visible_networks.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/tunnel_keys.hpp"
#include "schemas/witnesses.hpp"
#include "storage/owners/hanging_pools.hpp"

#include <net/if.h>
#include <set>
#include <unistd.h>

/// Storage pools and networks.
namespace muster::http {

namespace {

response missing(const spread_noun& n) { return error(404, std::string(n.title) + " not found"); }

/// Where the networks lie that a request changes: in its project, or with those of all.
project_id home_of_asked(const state_view& s, const request& r, const spread_noun& n) {
  const auto home = n.where == table::network ? api::project_of(s, r, "networks") : project_id{};
  return project_name(s, home) == default_project ? project_id{} : home;
}

/// Who reads may also mean one that is for all projects.
std::optional<object> find_asked(const state_view& s, const request& r, const spread_noun& n) {
  const auto& name = r.found.at("name");
  auto own = find_spread(s, n, name, home_of_asked(s, r, n));
  return own ? std::move(own) : find_spread(s, n, name);
}

// --- waiting for the members

/// What became of a change on the members.
struct progress {
  std::string failed;          ///< text about the first live member that could not
  std::vector<member> absent;  ///< have not got it yet, and are away
  std::vector<member> late;    ///< have not finished
  bool is_done = true;         ///< nobody live is late
};

/// @param of whose part is looked at: a row, or what is left of one that was deleted.
progress progress_of(api& a, const state_view& s, const row_key& of) {
  progress p;
  const auto online = a.online();
  const auto row = s.get(of);
  std::map<member_id, std::string> left;
  if (!row)
    for (const auto& l : s.all<leftover>())
      if (l.of == of) left[l.on] = l.reason;
  for (const auto& m : hosting_members(s)) {
    const spread* across = row ? spread_of(*row) : nullptr;
    const bool is_due = row ? muster::is_due(*across, m.id()) : left.contains(m.id());
    std::string reason = left.contains(m.id()) ? left[m.id()] : std::string{};
    if (row && !is_due)
      if (const auto at = across->parts.find(m.id()); at != across->parts.end())
        reason = at->second.state == part_state::errored ? at->second.reason : "";
    if (!reason.empty() && p.failed.empty())
      p.failed = is_clustered(s) ? "failed on member \"" + m.name + "\": " + reason : reason;
    if (!is_due || !reason.empty()) continue;
    (online.contains(m.id()) ? p.late : p.absent).push_back(m);
  }
  p.is_done = p.late.empty();
  return p;
}

/// Tells of members that get the change later.
void warn(api& a, const request& r, const row_key& about, const std::string& name,
          const std::vector<member>& absent) {
  for (const auto& m : absent)
    (void)a
        .submit(r, raise_warning{warning_type::change_missed, m.id(), about,
                                 "The member has not applied a change of \"" + name +
                                     "\" yet: the change is applied when the member is back online",
                                 severity::low})
        .ok();
}

/// Waits until the leader has decided on a gateway, if the network is the first on its uplink.
void wait_for_gateway(api& a, const row_key& overlay) {
  const auto is_decided = [&] {
    const auto s = a.server().local_view();
    const auto uplink = state::uplink_network_of(
        *s, s->row<network>(overlay.project, overlay.id).value_or(network{}));
    return !uplink || uplink->gateway ||
           state::is_raised(*s, warning_type::uplink_without_gateway, {}, key_of(*uplink));
  };
  ignore_error(a.work().wait_until(clock::now() + limits::seen_deadline, "the choice of a gateway",
                                   is_decided),
               "the leader chooses the gateway later");
}

/// The answer once every live member has done its part, or has failed, or the time is over.
response after_members(api& a, const request& r, const spread_noun& n, const std::string& name,
                       std::optional<row_key> of, response done, bool undo) {
  const auto view = a.server().local_view();
  const auto row = of ? std::nullopt : find_spread(*view, n, name, home_of_asked(*view, r, n));
  if (!of && row) of = key_of(*row);
  if (!of) return done;
  progress last;
  // Ceph may have to create OSD pools and a file system first.
  const bool is_slow = row && r.method == "POST" && is_shared_driver(kind_of(*row));
  const auto is_applied = [&] {
    last = progress_of(a, *a.server().local_view(), *of);
    return last.is_done;
  };
  const auto awaited = "the members to apply the change of " + name;
  ignore_error(a.work().wait_until(clock::now() + (is_slow ? 9 : 1) * limits::parts_deadline,
                                   awaited, is_applied),
               "the response names the late members");
  if (!last.failed.empty() && undo) {  // the only member: nothing is left behind
    (void)a.submit(r, erase_object{*of, {}}).ok();
    const auto is_undone = [&] { return progress_of(a, *a.server().local_view(), *of).is_done; };
    ignore_error(a.work().wait_until(clock::now() + limits::parts_deadline, awaited, is_undone),
                 "the response reports the first error");
  }
  if (!last.failed.empty()) return error(500, last.failed);
  std::set<std::string> missing;
  for (const auto* list : {&last.absent, &last.late})
    for (const auto& m : *list) missing.insert(m.name);
  warn(a, r, *of, name, last.absent);
  if (n.where == table::network) {
    wait_for_gateway(a, *of);
    const auto scope = networks::reconcile_scope::of(of->project, true);
    auto silent =
        last.is_done ? workflows::wait_for_networks(a.work(), scope) : std::vector<std::string>{};
    for (const auto& m : last.late) silent.push_back(m.name);
    if (auto is = workflows::check_applied(a.work(), {*of}, silent); !is) return error(is.error());
  }
  return naming_missing(std::move(done), {missing.begin(), missing.end()});
}

/// A response that waits for the members first. The route is slow: it runs on a worker.
response then_members(api& a, const request& r, const spread_noun& n, std::string name,
                      std::optional<row_key> of, response done, bool undo = false) {
  response answer;
  answer.later = [&a, r = r.keep(), &n, name = std::move(name), of, done = std::move(done),
                  undo](const deliver& give) {
    give([=, &a, &n] { return after_members(a, *r, n, name, of, done, undo); });
  };
  return answer;
}

// --- changes

result<spread_wish> read_wish(api& a, const spread_noun& n, const request& r) {
  auto body = json_object::parse(r.body);
  if (!body) return body.error();
  spread_wish w;
  w.noun = &n;
  w.name = body->text("name");
  w.kind = body->text(n.where == table::storage_pool ? "driver" : "type");
  w.has_description = body->has("description") || r.method == "PUT";
  w.description = body->text("description");
  w.config = body->map("config").value_or(string_map{});
  w.config.erase(public_tunnel_key);  // who could set it could stand in for the member
  w.target = r.parameter("target");
  w.self = a.server().self();
  w.is_whole = r.method == "PUT";
  if (auto good = body->good(); !good) return good.error();
  if (!value_in(w.config, net::isolation_key).empty() &&
      a.server().local_view()->only<cluster>().value_or(cluster{}).level < levels::sixth)
    return fail(
        errc::unavailable,
        "Members of an earlier version do not enforce security.isolation: upgrade them first");
  return w;
}

/// Whether the change can give the members a new route.
bool may_add_routes(const spread_wish& w, bool is_new) {
  if (w.noun->where != table::network) return false;
  if (is_new) return kind_of_network(w.kind).has_dhcp_and_dns;
  return w.is_whole || std::any_of(w.config.begin(), w.config.end(), [](const auto& item) {
           return item.first.starts_with("ipv") || item.first == "network";
         });
}

/// A pool that the asked member cannot make stays pending: no other member begins with it.
status check_own_source(api& a, const spread_wish& w) {
  // A missing device must count as a failed attempt, which uses up `source.wipe`.
  if (w.noun->where != table::storage_pool || w.kind != "dir" || !w.target.empty()) return ok();
  const auto now = a.server().read(node::freshness::strict);
  if (!now) return now.error();
  const auto row = find_spread(*now->state, pool_noun, w.name);
  const auto* driver = keeper::find_driver(keeper::pool_drivers(), w.kind);
  if (!row || !driver || kind_of(*row) != w.kind || !spread_of(*row)->is_pending) return ok();
  const auto good = driver->check_source(
      {a.server().data_dir(), w.name, shown_config(*row, w.self), std::nullopt, false});
  if (good) return ok();
  return fail(errc::refused,
              "failed on member \"" + a.server().name() + "\": " + good.error().detail);
}

response create(api& a, const spread_noun& n, const request& r) {
  auto read = read_wish(a, n, r);
  if (!read) return error(read.error());
  auto w = *std::move(read);
  const auto view = a.server().local_view();
  w.home = home_of_asked(*view, r, n);
  if (w.kind.empty() && n.where == table::network) w.kind = w.home ? "ovn" : "bridge";
  // IPv6 is off unless set, lest a server begin to forward it unasked. Of members to come nothing
  // is known.
  if (w.kind == "bridge" && !w.config.contains("ipv4.address") &&
      !w.config.contains("bridge.external_interfaces") && !w.config.contains("bridge.mtu") &&
      !is_clustered(*view) && networks::forwards_ipv6())
    w.config.try_emplace("ipv6.address", "auto");
  if (w.name.empty()) return error(400, "No name provided");
  if (auto good = check_kind(n, w.kind); !good) return error(good.error());
  if (w.target.empty())
    if (auto good = check_keys(n, w.kind, w.name, w.config); !good) return error(good.error());
  if (auto good = check_own_source(a, w); !good) return error(good.error());
  if (may_add_routes(w, true)) workflows::refresh_host_reports(a.work());
  return a.changing(r, [&a, &n, w](const request& q, const state_view& s) -> api::change {
    const auto level = s.only<cluster>().value_or(cluster{}).level;
    if (auto known = check_known(n, w.kind, level); !known) return error(known.error());
    if (auto known = check_keys_known_to_all(s, w.config); !known) return error(known.error());
    auto body =
        w.target.empty() ? create_on_all(s, w, node::random_number) : define_on_member(s, w);
    if (!body) return error(body.error());
    const auto in = w.home ? "?project=" + percent_encode(api::project_asked(q)) : std::string{};
    auto done = created(std::string(n.path) + "/" + percent_encode(w.name) + in);
    if (!w.target.empty()) return {*std::move(body), std::move(done)};
    const bool undo =
        hosting_members(s).size() == 1 && std::holds_alternative<create_object>(*body);
    return {*std::move(body), then_members(a, q, n, w.name, std::nullopt, std::move(done), undo)};
  });
}

std::optional<member_id> shown_member(api& a, const request& r, const state_view& s) {
  if (!is_clustered(s)) return a.server().self();
  const auto m = s.by_name<member>({}, r.parameter("target"));
  return m ? std::optional(m->id()) : std::nullopt;
}

/// A pool of which a project may have nothing.
bool is_barred(const state_view& s, const request& r, const object& row) {
  const auto* pool = std::get_if<storage_pool>(&row);
  const auto in = pool ? s.row<project>({}, {api::project_of(s, r, "").value}) : std::nullopt;
  if (in && !state::may_use_pool(*in, pool->name)) return true;
  const auto most = in ? value_in(in->config, "limits.disk.pool." + pool->name) : std::string{};
  return !most.empty() && units::bytes(most) == std::uint64_t{0};
}

/// What a project may not use is not there for who works in it.
bool is_shown(const state_view& s, const request& r, const caller& who, const object& row) {
  if (is_barred(s, r, row)) return false;
  if (const auto own = head_of(row).project)
    return r.asks("all-projects") ? who.sees(project_name(s, own))
                                  : own == home_of_asked(s, r, network_noun);
  return !std::holds_alternative<network>(row) ||
         sees_network(s, r, who, std::string(name_of(row)), true);
}

response change(api& a, const spread_noun& n, const request& r) {
  auto wish = r.method == "DELETE" ? result<spread_wish>(spread_wish{}) : read_wish(a, n, r);
  if (!wish) return error(wish.error());
  if (r.method != "DELETE" && may_add_routes(*wish, false))
    workflows::refresh_host_reports(a.work());
  return a.changing(r, [&a, &n, w = *wish](const request& q, const state_view& s) -> api::change {
    if (auto known = check_keys_known_to_all(s, w.config); !known) return error(known.error());
    const auto row = find_spread(s, n, q.found.at("name"), home_of_asked(s, q, n));
    if (!row || !is_shown(s, q, a.caller_of(q), *row)) return missing(n);
    const auto name = std::string(name_of(*row));
    if (auto match = check_etag(
            q,
            [&] { return spread_json::writable(*row, shown_config(*row, shown_member(a, q, s))); });
        !match)
      return error(match.error());
    if (q.method == "DELETE")
      return {erase_object{key_of(*row), head_of(*row).modified},
              then_members(a, q, n, name, key_of(*row), empty_sync())};
    auto body = change_spread(s, *row, w, node::random_number);
    if (!body) return error(body.error());
    return {*std::move(body), then_members(a, q, n, name, std::nullopt, empty_sync())};
  });
}

response rename(api& a, const spread_noun& n, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto name = body->text("name");
  if (name.empty()) return error(400, "No name provided");
  return a.changing(r, [&a, &n, name](const request& q, const state_view& s) -> api::change {
    const auto row = find_spread(s, n, q.found.at("name"), home_of_asked(s, q, n));
    if (!row) return missing(n);
    if (n.where == table::network && ::if_nametoindex(name.c_str()) != 0)
      return error(400, "The server has another interface \"" + name + "\"");
    auto done = created(std::string(n.path) + "/" + percent_encode(name));
    return {rename_object{key_of(*row), name},
            then_members(a, q, n, name, key_of(*row), std::move(done))};
  });
}

// --- showing

bool is_whole(const caller& who) { return who.may == access::full || who.may == access::member; }

/// As Incus: the configuration may hold secrets of the server, but not that of a project's own.
std::string shown(const state_view& s, const object& row, std::optional<member_id> of,
                  const caller& who) {
  return spread_json::whole(
      s, row, of, is_whole(who) || head_of(row).project ? shown_config(row, of) : string_map{},
      [&](std::vector<std::string> urls) { return who.seen_of(std::move(urls)); });
}

std::string type_of(const std::string& name, const host::net_interface& of) {
  if (of.is_loopback) return "loopback";
  if (instances::read_vlan(name)) return "vlan";
  if (host::read_bond(name)) return "bond";
  return host::is_bridge(name) ? "bridge" : "physical";
}

/// Networks of the cluster, and what else this server has for interfaces.
response list(api& a, const spread_noun& n, const request& r, const state_view& s) {
  std::vector<std::string> urls;
  std::vector<std::string> objects;
  const auto of = shown_member(a, r, s);
  const auto who = a.caller_of(r);
  s.each(n.where, std::nullopt, [&](const object& row) {
    if (!is_shown(s, r, who, row)) return true;
    urls.push_back(head_of(row).project ? state::path_of(s, row)
                                        : std::string(n.path) + "/" + std::string(name_of(row)));
    objects.push_back(shown(s, row, of, who));
    return true;
  });
  if (n.where == table::network && is_whole(who))
    for (const auto& [name, of_host] : host::interfaces_of(::getpid())) {
      if (name.starts_with("veth") || name.starts_with("muo") || s.find(table::network, {}, name) ||
          !sees_network(s, r, who, name, false))
        continue;
      urls.push_back(std::string(n.path) + "/" + name);
      objects.push_back(spread_json::unmanaged(s, name, type_of(name, of_host)));
    }
  return list_answer(r, urls, objects);
}

response show_unmanaged(const state_view& s, const std::string& name) {
  const auto all = host::interfaces_of(::getpid());
  const auto at = all.find(name);
  return at == all.end() ? missing(network_noun)
                         : sync(spread_json::unmanaged(s, name, type_of(name, at->second)));
}

response show(api& a, const spread_noun& n, const request& r, const state_view& s) {
  const auto row = find_asked(s, r, n);
  const auto& name = r.found.at("name");
  if (!row && n.where == table::network && is_whole(a.caller_of(r)) &&
      sees_network(s, r, a.caller_of(r), name, false))
    return show_unmanaged(s, name);
  if (!row || !is_shown(s, r, a.caller_of(r), *row)) return missing(n);
  const auto target = r.parameter("target");
  if (!target.empty() && !s.by_name<member>({}, target))
    return error(404, "Cluster member not found");
  const auto of = shown_member(a, r, s);
  auto answer = sync(shown(s, *row, of, a.caller_of(r)));
  answer.headers["ETag"] = etag_of(spread_json::writable(*row, shown_config(*row, of)));
  return answer;
}

/// Space of this server's part.
response show_space(api& a, const request& r, const state_view& s) {
  const auto row = find_spread(s, pool_noun, r.found.at("name"));
  if (!row) return missing(pool_noun);
  if (const auto target = r.parameter("target"); !target.empty()) {
    const auto m = s.by_name<member>({}, target);
    if (!m) return error(404, "Cluster member not found");
    if (m->id() != a.server().self()) return a.forward(r, *m);
  }
  if (const std::string name(name_of(*row));
      storage::hanging_pools(a.server().data_dir()).contains(name))
    return error(503, "The storage pool \"" + name + "\" does not answer on " + a.server().name() +
                          ": check its disks and the kernel log");
  json_writer w;
  render::pool_space(w, a.server().data_dir(), *row);
  return sync(w.take());
}

void add_kind(router& routes, api& a, const spread_noun& n) {
  const std::string path = n.path;
  routes.add("GET", path, a.reading([&](const request& r, const captures&, const state_view& s) {
    return list(a, n, r, s);
  }));
  routes.add("POST", path, [&](const request& r, const captures&) { return create(a, n, r); });
  routes.add("GET", path + "/{name}",
             a.reading([&](const request& r, const captures&, const state_view& s) {
               return show(a, n, r, s);
             }));
  routes.add("POST", path + "/{name}",
             [&](const request& r, const captures&) { return rename(a, n, r); });
  for (const char* method : {"PUT", "PATCH", "DELETE"})
    routes.add(method, path + "/{name}",
               [&](const request& r, const captures&) { return change(a, n, r); });
}

}  // namespace

void add_spread_routes(router& routes, api& a) {
  add_kind(routes, a, pool_noun);
  add_kind(routes, a, network_noun);
  routes.add("GET", "/1.0/storage-pools/{name}/resources",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return show_space(a, r, s);
             }));
}

}  // namespace muster::http
