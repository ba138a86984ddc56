#include "actors/node/secrets.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/rules.hpp"
#include "http/resources/instances/backups.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/instances/snapshots_json.hpp"
#include "http/resources/migration/migration.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/projects.hpp"
#include "storage/instances/snapshot_names.hpp"

/// Snapshots of custom volumes.
namespace muster::http {

namespace {

response no_volume_snapshot() { return error(404, "Storage volume snapshot not found"); }

response follows_instance(const volume& v) {
  return error(400, "The snapshots of the dependent volume \"" + v.name +
                        "\" follow those of its instance: use incus snapshot");
}

result<volume_snapshot> read_volume_snapshot(const state_view& s, const volume& v,
                                             const json_object& body) {
  volume_snapshot made;
  made.head.project = within(v);
  made.home = v.head.project;
  made.uuid = node::make_uuid({0});
  made.name = body.text("name");
  made.description = body.text("description", v.description);
  made.config = v.config;
  if (auto good = apply_expiry(s, body, manual_snapshot_lifetime(v.config), made); !good)
    return good.error();
  if (auto good = body.good(); !good) return good.error();
  if (made.name.empty()) {
    std::vector<std::string> taken;
    for (const auto& one : s.all<volume_snapshot>(within(v))) taken.push_back(one.name);
    auto name =
        instances::next_snapshot_name(value_in(v.config, "snapshots.pattern"), taken, wall_ms());
    if (!name) return name.error();
    made.name = *std::move(name);
  }
  if (s.find(table::volume_snapshot, within(v), made.name))
    return fail(errc::conflict, "Snapshot \"" + made.name + "\" already in use");
  if (auto good = state::check_texts(made, true); !good) return good.error();
  if (auto may = state::rules_of(table::volume_snapshot).may_create(s, made); !may)
    return may.error();
  if (auto may = state::check_restrictions(s, nullptr, made); !may) return may.error();
  return made;
}

response begin_on_volume(api& a, const state_view& s, const volume& v, const volume_snapshot& about,
                         const char* description, std::function<status()> work) {
  auto o = a.new_operation(description, project_name(s, v.head.project));
  o.resources["storage_volumes"] = {state::path_of(s, v)};
  o.resources["storage_volume_snapshots"] = {state::path_of(s, about)};
  return a.start_operation(std::move(o),
                           [work = std::move(work)](node::operations::handle&) { return work(); });
}

response create_volume_snapshot(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  return at_volume(a, r, [&](const state_view& s, const volume& v) {
    if (instance_owning(s, v)) return follows_instance(v);
    auto made = read_volume_snapshot(s, v, *body);
    if (!made) return error(made.error());
    return begin_on_volume(a, s, v, *made, "Creating storage volume snapshot",
                           [&a, by = a.for_whom(r), v, made = *made] {
                             return workflows::snapshot_volume(a.work(), by, v, made);
                           });
  });
}

response list_volume_snapshots(const request& r, const state_view& s) {
  if (instances::is_instance_kind(r.found.at("type"))) return show_root_snapshots(r, s);
  const auto v = volume_asked(s, r);
  if (!v) return error(v.error());
  std::vector<std::string> urls;
  std::vector<std::string> objects;
  for (const auto& one : s.all<volume_snapshot>(within(*v))) {
    urls.push_back(state::path_of(s, one));
    objects.push_back(volume_json::snapshot(one, v->name + "/" + one.name, v->content));
  }
  return list_answer(r, urls, objects);
}

response show_volume_snapshot(const request& r, const state_view& s) {
  if (instances::is_instance_kind(r.found.at("type"))) return show_root_snapshots(r, s);
  const auto v = volume_asked(s, r);
  if (!v) return error(v.error());
  const auto one = s.by_name<volume_snapshot>(within(*v), r.found.at("snapshot"));
  if (!one) return no_volume_snapshot();
  auto answer = sync(volume_json::snapshot(*one, one->name, v->content));
  answer.headers["ETag"] = etag_of(volume_json::writable(*one));
  return answer;
}

/// Its description, and when it ends.
response edit_volume_snapshot(api& a, const request& r) {
  const auto body = std::make_shared<result<json_object>>(json_object::parse(r.body));
  if (!*body) return error(body->error());
  return a.changing(r, [body](const request& q, const state_view& s) -> api::change {
    const auto v = volume_asked(s, q);
    if (!v) return error(v.error());
    auto one = s.by_name<volume_snapshot>(within(*v), q.found.at("snapshot"));
    if (!one) return no_volume_snapshot();
    if (auto match = check_etag(q, [&] { return volume_json::writable(*one); }); !match)
      return error(match.error());
    const bool is_whole = q.method == "PUT";
    if (is_whole || (*body)->has("expires_at"))
      if (auto good = apply_expiry(s, **body, "", *one); !good) return error(good.error());
    if (one->expires_ms != 0 && instance_owning(s, *v)) return follows_instance(*v);
    one->description = (*body)->text("description", is_whole ? "" : one->description);
    const auto seen = one->head.modified;
    return {replace_object{*std::move(one), seen}, empty_sync()};
  });
}

response change_volume_snapshot(api& a, const request& r) {
  const bool is_edit = r.method == "PUT" || r.method == "PATCH";
  if (is_edit)
    return instances::is_instance_kind(r.found.at("type")) ? change_root_snapshot(a, r)
                                                           : edit_volume_snapshot(a, r);
  const auto body = json_object::parse(r.method == "DELETE" ? "{}" : r.body);
  if (!body) return error(body.error());
  return at_volume(a, r, [&](const state_view& s, const volume& v) {
    auto one = s.by_name<volume_snapshot>(within(v), r.found.at("snapshot"));
    if (!one) return no_volume_snapshot();
    // A snapshot that the instance lacks is left from an interrupted operation, and may be deleted.
    if (const auto owner = instance_owning(s, v);
        owner && !body->flag("migration") &&
        (r.method != "DELETE" || s.find(table::instance_snapshot, within(*owner), one->name)))
      return follows_instance(v);
    const auto write = [&a, r](command_body what) -> status {
      auto done = a.submit(r, std::move(what));
      return done ? ok() : status(done.error());
    };
    if (r.method == "DELETE") {
      const auto of = workflows::place_of(a.work(), s, v);
      return begin_on_volume(a, s, v, *one, "Deleting storage volume snapshot",
                             [write, key = key_of(*one),
                              files = volumes::place{of.data_dir, of.pool, one->uuid}]() -> status {
                               auto gone = write(erase_object{key, {}});
                               return gone ? volumes::move_to_trash(files) : gone;
                             });
    }
    if (body->flag("migration")) return send_volume(a, r, s, v, *body, one);
    return begin_on_volume(a, s, v, *one, "Renaming storage volume snapshot",
                           [write, key = key_of(*one), name = body->text("name")] {
                             return write(rename_object{key, name});
                           });
  });
}

}  // namespace

void add_volume_snapshot_routes(router& routes, api& a) {
  const std::string all = "/1.0/storage-pools/{pool}/volumes/{type}/{name}/snapshots";
  const std::string one = all + "/{snapshot}";
  routes.add("GET", all, a.reading([](const request& r, const captures&, const state_view& s) {
    return list_volume_snapshots(r, s);
  }));
  routes.add("GET", one, a.reading([](const request& r, const captures&, const state_view& s) {
    return show_volume_snapshot(r, s);
  }));
  routes.add("POST", all,
             [&a](const request& r, const captures&) { return create_volume_snapshot(a, r); });
  for (const char* method : {"PUT", "PATCH", "POST", "DELETE"})
    routes.add(method, one,
               [&a](const request& r, const captures&) { return change_volume_snapshot(a, r); });
}

}  // namespace muster::http
