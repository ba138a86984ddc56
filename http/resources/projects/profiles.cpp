#include "actors/host/qemu/hardware.hpp"
#include "actors/state/lifecycle.hpp"
#include "http/config/device_keys.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/validation/instance_validation.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::http {

namespace {

std::vector<std::string> used_by(const state_view& s, const profile& p, const caller& who) {
  std::vector<std::string> urls;
  each_user_of_profile(s, p, [&](const instance& i) { urls.push_back(state::path_of(s, i)); });
  return who.seen_of(std::move(urls));
}

std::string render_profile(const state_view& s, const profile& p, const caller& who) {
  json_writer w;
  w.begin_object().field("config", p.config).field("description", p.description);
  w.field("devices", p.devices).field("name", p.name).field("used_by", used_by(s, p, who));
  w.field("project", project_name(s, p.head.project));
  return w.end_object().take();
}

std::string writable(const profile& p) {
  json_writer w;
  w.begin_object().field("config", p.config).field("description", p.description);
  w.field("devices", p.devices);
  return w.end_object().take();
}

response create_profile(api& a, const request& r) {
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  profile p;
  p.name = body->text("name");
  p.description = body->text("description");
  p.config = body->map("config").value_or(string_map{});
  p.devices = body->devices("devices").value_or(device_map{});
  if (auto good = body->good(); !good) return error(good.error());
  if (p.name.empty()) return error(400, "No name provided");
  if (p.name.find('/') != std::string::npos)
    return error(400, "Profile names may not contain slashes");
  return a.changing(r, [p](const request& q, const state_view& s) -> api::change {
    create_object wanted{p};
    const auto where = api::project_of(s, q, "profiles");
    if (!where) return error(404, "Project not found");
    auto& row = std::get<profile>(wanted.value);
    row.head.project = where;
    if (auto good = check_profile(s, nullptr, row); !good) return error(good.error());
    return {std::move(wanted), created("/1.0/profiles/" + percent_encode(p.name))};
  });
}

/// PUT gives all, PATCH gives some.
result<profile> merged(profile p, const json_object& body, bool is_put) {
  auto config = body.map("config").value_or(string_map{});
  auto devices = body.devices("devices").value_or(device_map{});
  p.description = body.text("description", is_put ? "" : p.description);
  if (is_put) {
    p.config = std::move(config);
    p.devices = std::move(devices);
  } else {
    for (auto& [key, value] : config) p.config[key] = value;
    for (auto& [key, device] : devices) p.devices[key] = device;
  }
  std::erase_if(p.config, [](const auto& item) { return item.second.empty(); });
  if (auto good = body.good(); !good) return good.error();
  return p;
}

/// Instances keep their root disk where their files are. Gives the names of those that would have
/// more than one. @errors errc::bad_request
result<std::vector<std::string>> check_roots(const state_view& s, const profile& old,
                                             const profile& next) {
  std::vector<std::string> doubled;
  if (old.devices == next.devices) return doubled;
  bool is_lost = false;
  std::string shrunk;
  each_user_of_profile(s, old, [&](const instance& i) {
    const auto then = expand(s, i, &next).devices;
    is_lost = is_lost || root_pool_of(expand(s, i).devices) != root_pool_of(then);
    using instances::vms::root_bytes_of;
    if (is_machine(i) && root_bytes_of(then) < root_bytes_of(expand(s, i).devices)) shrunk = i.name;
    if (!check_disk_paths(then)) doubled.push_back(i.name);
  });
  if (!is_lost && !shrunk.empty())
    return fail(errc::bad_request,
                "The root disk of the virtual machine " + shrunk + " cannot be shrunk");
  if (!is_lost) return doubled;
  return fail(errc::bad_request, "At least one instance relies on this profile's root disk device");
}

/// As Incus does, the profile is changed all the same.
response told_of(const std::vector<std::string>& doubled) {
  if (doubled.empty()) return empty_sync();
  std::string names;
  for (const auto& name : doubled) names += (names.empty() ? "" : ", ") + name;
  return error(400,
               "The profile was changed, but now more than one disk device uses the same path in "
               "these instances: " +
                   names);
}

response change_profile(api& a, const request& r) {
  const auto body = std::make_shared<result<json_object>>(json_object::parse(r.body));
  if (r.method != "DELETE" && !*body) return error(body->error());
  const auto how = [body](const request& q, const state_view& s) -> api::change {
    const auto p = s.by_name<profile>(api::project_of(s, q, "profiles"), q.found.at("name"));
    if (!p) return error(404, "Profile not found");
    if (auto match = check_etag(q, [&] { return writable(*p); }); !match)
      return error(match.error());
    const auto seen = p->head.modified;
    if (q.method == "DELETE") return {erase_object{key_of(*p), seen}, empty_sync()};
    if (q.method == "POST") {
      const auto next = (*body)->text("name");
      if (next.empty()) return error(400, "No name provided");
      return {rename_object{key_of(*p), next}, created("/1.0/profiles/" + percent_encode(next))};
    }
    auto next = merged(*p, **body, q.method == "PUT");
    if (!next) return error(next.error());
    if (auto good = check_profile(s, &*p, *next); !good) return error(good.error());
    const auto doubled = check_roots(s, *p, *next);
    if (!doubled) return error(doubled.error());
    return {replace_object{*std::move(next), seen}, told_of(*doubled)};
  };
  return a.changing(r, how, r.method != "POST");
}

std::vector<profile> seen(const state_view& s, const api& a, const request& r,
                          std::optional<project_id> where) {
  auto all = s.all<profile>(where);
  if (!where) drop_unseen(s, a.caller_of(r), all);
  return all;
}

}  // namespace

void add_profile_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/profiles",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               std::vector<std::string> urls;
               std::vector<std::string> objects;
               std::optional<project_id> where = api::project_of(s, r, "profiles");
               if (r.asks("all-projects")) where.reset();
               if (!where || *where)
                 for (const auto& p : seen(s, a, r, where)) {
                   urls.push_back(state::path_of(s, p));
                   objects.push_back(render_profile(s, p, a.caller_of(r)));
                 }
               return list_answer(r, urls, objects);
             }));
  routes.add(
      "POST", "/1.0/profiles",
      [&a](const request& r, const captures&) { return create_profile(a, r); }, pace::quick);
  routes.add("GET", "/1.0/profiles/{name}",
             a.reading([&a](const request& r, const captures& c, const state_view& s) {
               const auto p = s.by_name<profile>(api::project_of(s, r, "profiles"), c.at("name"));
               if (!p) return error(404, "Fetch profile: Profile not found");
               auto answer = sync(render_profile(s, *p, a.caller_of(r)));
               answer.headers["ETag"] = etag_of(writable(*p));
               return answer;
             }),
             pace::quick);
  for (const char* method : {"PUT", "PATCH", "POST", "DELETE"})
    routes.add(
        method, "/1.0/profiles/{name}",
        [&a](const request& r, const captures&) { return change_profile(a, r); }, pace::quick);
}

}  // namespace muster::http
