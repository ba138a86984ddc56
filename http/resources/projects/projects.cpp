#include "schemas/projects.hpp"

#include "actors/node/node.hpp"
#include "actors/state/groups.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/restrictions/quotas.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/rules/projects.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/projects/emptying.hpp"
#include "http/config/instance_keys.hpp"
#include "http/config/project_keys.hpp"
#include "http/resources/projects/project_usage.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/listed_images.hpp"

#include <algorithm>

namespace muster::http {

namespace {

std::vector<std::string> used_by(const state_view& s, const project& p) {
  std::vector<std::string> urls;
  for (const auto where : {table::instance, table::image, table::profile, table::network_acl,
                           table::address_set, table::network_zone, table::network})
    s.each(where, project_id{p.head.id.value}, [&](const object& o) {
      if (is_listed(o)) urls.push_back(state::path_of(s, o));
      return true;
    });
  for (const auto& v : s.all<volume>(project_id{p.head.id.value}))
    urls.push_back(state::located_path_of(s, v));
  return urls;
}

}  // namespace

std::string render::project(const state_view& s, const muster::project& p) {
  json_writer w;
  w.begin_object().field("config", p.config).field("description", p.description);
  w.field("name", p.name).field("used_by", used_by(s, p));
  return w.end_object().take();
}

namespace {

std::string writable(const project& p) {
  json_writer w;
  w.begin_object().field("config", p.config).field("description", p.description);
  return w.end_object().take();
}

/// The groups that a project is confined to are there.
status check_groups(const state_view& s, const string_map& config) {
  for (const auto& group : units::list(value_in(config, "restricted.cluster.groups")))
    if (!state::find_group(s, group))
      return fail(errc::bad_request, "Cluster group \"" + group + "\" doesn't exist");
  return ok();
}

/// A limit of a pool that is not there would hold nobody back.
status check_pools(const state_view& s, const string_map& before, const string_map& config) {
  constexpr std::string_view of_pool = "limits.disk.pool.";
  for (const auto& [key, value] : config)
    if (key.starts_with(of_pool) && !value.empty() && value_in(before, key) != value &&
        !s.find(table::storage_pool, {}, key.substr(of_pool.size())))
      return fail(errc::bad_request, "Invalid project configuration key \"" + key +
                                         "\": there is no such storage pool");
  return ok();
}

/// Refuses limits that members of an earlier release would not enforce.
status check_new_limits(const state_view& s, const string_map& config) {
  if (s.only<cluster>().value_or(cluster{}).level >= levels::sixth) return ok();
  std::vector<std::string> keys{"limits.connections", "restricted.images.servers",
                                "restricted.storage-pools.access",
                                "restricted.virtual-machines.nesting"};
  for (const auto& quota : state::project_quotas) keys.emplace_back(quota.key);
  for (const auto& key : keys)
    if (!value_in(config, key).empty())
      return fail(
          errc::unavailable,
          "Cannot set " + key +
              ": members of an earlier release do not enforce it. Upgrade all members first");
  constexpr const char* interval_key = "cluster.replicas.interval";
  return check_known_to_earlier_releases({{interval_key, value_in(config, interval_key)}});
}

response create_project(api& a, const request& r) {
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  project p;
  p.name = body->text("name");
  p.description = body->text("description");
  p.config = body->map("config").value_or(string_map{});
  if (auto good = body->good(); !good) return error(good.error());
  for (const char* feature : {"images", "profiles", "storage.volumes", "storage.buckets"})
    p.config.try_emplace(std::string("features.") + feature, "true");
  if (auto good = check_project_config(p.config); !good) return error(good.error());
  std::erase_if(p.config, [](const auto& item) { return item.second.empty(); });
  if (auto now = a.server().read(node::freshness::usual); !now)
    return error(now.error());
  else if (auto good = check_groups(*now->state, p.config); !good)
    return error(good.error());
  else if (auto there = check_pools(*now->state, {}, p.config); !there)
    return error(there.error());
  else if (auto known = check_new_limits(*now->state, p.config); !known)
    return error(known.error());
  auto done = a.submit(r, create_object{p});
  if (!done) return error(done.error());
  a.work().wait_until_replicated();
  return created("/1.0/projects/" + percent_encode(p.name));
}

result<project> merged(const state_view& s, project p, const json_object& body, bool is_put) {
  auto config = body.map("config").value_or(string_map{});
  p.description = body.text("description", is_put ? "" : p.description);
  if (auto good = body.good(); !good) return good.error();
  auto anew = config;  // what was there blocks nothing
  std::erase_if(anew, [&](const auto& item) {
    return p.config.contains(item.first) && p.config.at(item.first) == item.second;
  });
  if (auto good = check_project_config(anew); !good) return good.error();
  if (auto good = check_groups(s, config); !good) return good.error();
  if (auto there = check_pools(s, p.config, config); !there) return there.error();
  if (auto known = check_new_limits(s, anew); !known) return known.error();
  if (is_put) {
    p.config = std::move(config);
  } else {
    for (auto& [key, value] : config) p.config[key] = value;
  }
  std::erase_if(p.config, [](const auto& item) { return item.second.empty(); });
  return p;
}

/// All that it holds goes first; then it is deleted as any other.
status make_empty(api& a, const request& r) {
  const auto now = a.server().read(node::freshness::strict);
  if (!now) return now.error();
  const auto p = now->state->by_name<project>({}, r.found.at("name"));
  if (!p || p->name == default_project) return ok();  // that is refused below
  if (auto match = check_etag(r, [&] { return writable(*p); }); !match) return match;
  return workflows::empty_project(a.work(), a.for_whom(r), *now->state, *p);
}

response change_project(api& a, const request& r) {
  if (r.method == "DELETE" && r.asks("force"))
    if (auto emptied = make_empty(a, r); !emptied) return error(emptied.error());
  const auto body = std::make_shared<result<json_object>>(json_object::parse(r.body));
  if (r.method != "DELETE" && !*body) return error(body->error());
  return a.change_everywhere(r, [body](const request& q, const state_view& s) -> api::change {
    const auto p = s.by_name<project>({}, q.found.at("name"));
    if (!p) return error(404, "Project not found");
    if (auto match = check_etag(q, [&] { return writable(*p); }); !match)
      return error(match.error());
    const auto seen = p->head.modified;
    if (q.method == "DELETE")  // the first release does not look at all that it holds
      if (auto may = state::may_erase_project(s, *p); !may) return error(may.error());
    if (q.method == "DELETE") return {erase_object{key_of(*p), seen}, empty_sync()};
    auto next = merged(s, *p, **body, q.method == "PUT");
    if (!next) return error(next.error());
    return {replace_object{*std::move(next), seen}, empty_sync()};
  });
}

response rename_project(api& a, const request& r, const std::string& name) {
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto next = body->text("name");
  if (auto good = body->good(); !good) return error(good.error());
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto p = state->state->by_name<project>({}, name);
  if (!p) return error(404, "Project not found");
  if (state->state->find(table::project, {}, next))
    return error(409, "A project named \"" + next + "\" already exists");
  return a.start_operation(a.new_operation("Renaming project"),
                           [&a, r, key = key_of(*p), next](node::operations::handle&) -> status {
                             auto done = a.submit(r, rename_object{key, next});
                             if (!done) return done.error();
                             a.work().wait_until_replicated();
                             return ok();
                           });
}

/// What a project uses of what it may.
response show_usage(const state_view& s, const std::string& name) {
  const auto p = s.by_name<project>({}, name);
  if (!p) return error(404, "Project not found");
  json_writer w;
  w.begin_object().key("resources").begin_object();
  for (const auto& [kind, limit, used] : project_allocations(s, *p))
    w.key(kind).begin_object().field("Limit", limit).field("Usage", used).end_object();
  return sync(w.end_object().end_object().take());
}

}  // namespace

void add_project_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/projects",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               std::vector<std::string> urls;
               std::vector<std::string> objects;
               const auto who = a.caller_of(r);
               for (const auto& p : s.all<project>()) {
                 if (!who.sees(p.name)) continue;
                 urls.push_back(state::path_of(s, p));
                 objects.push_back(render::project(s, p));
               }
               return list_answer(r, urls, objects);
             }));
  routes.add("POST", "/1.0/projects",
             [&a](const request& r, const captures&) { return create_project(a, r); });
  routes.add("GET", "/1.0/projects/{name}",
             a.reading([](const request&, const captures& c, const state_view& s) {
               const auto p = s.by_name<project>({}, c.at("name"));
               if (!p) return error(404, "Project not found");
               auto answer = sync(render::project(s, *p));
               answer.headers["ETag"] = etag_of(writable(*p));
               return answer;
             }));
  routes.add("GET", "/1.0/projects/{name}/state",
             a.reading([](const request&, const captures& c, const state_view& s) {
               return show_usage(s, c.at("name"));
             }));
  for (const char* method : {"PUT", "PATCH", "DELETE"})
    routes.add(method, "/1.0/projects/{name}",
               [&a](const request& r, const captures&) { return change_project(a, r); });
  routes.add("POST", "/1.0/projects/{name}", [&a](const request& r, const captures& c) {
    return rename_project(a, r, c.at("name"));
  });
}

}  // namespace muster::http
