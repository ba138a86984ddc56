#include "http/resources/instances/snapshots.hpp"

#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/commands/protection.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/restrictions/volatile_keys.hpp"
#include "actors/state/rules.hpp"
#include "actors/state/volume_owners.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/instances/snapshots_json.hpp"
#include "http/resources/migration/migration.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/validation/instance_validation.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"
#include "storage/driver_pools/driver_keys.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/snapshot_names.hpp"
#include "storage/sizes/counted_folder.hpp"

/// Snapshots of instances.
namespace muster::http {

namespace {

namespace orders = instances::orders;

response no_snapshot() { return error(404, "Instance snapshot not found"); }

std::optional<instance_snapshot> find_snapshot(const state_view& s, const instance& i,
                                               const std::string& name) {
  return s.by_name<instance_snapshot>(within(i), name);
}

/// Its files are made by the owner, which fills in what the instance is then.
result<instance_snapshot> read_snapshot(const state_view& s, const instance& i,
                                        const json_object& body) {
  const auto config = expand(s, i).config;
  instance_snapshot made;
  made.head.project = within(i);
  made.home = i.head.project;
  made.uuid = node::make_uuid({0});
  made.name = body.text("name");
  if (body.flag("stateful") && !is_machine(i))
    return fail(errc::bad_request,
                "Stateful snapshots are not supported for containers: leave out --stateful to keep "
                "the files");
  if (auto good = apply_expiry(s, body, manual_snapshot_lifetime(config), made); !good)
    return good.error();
  if (auto good = body.good(); !good) return good.error();
  if (made.name.empty()) {
    std::vector<std::string> taken;
    for (const auto& one : s.all<instance_snapshot>(within(i))) taken.push_back(one.name);
    auto name =
        instances::next_snapshot_name(value_in(config, "snapshots.pattern"), taken, wall_ms());
    if (!name) return name.error();
    made.name = *std::move(name);
  }
  if (find_snapshot(s, i, made.name))
    return fail(errc::conflict, "Snapshot \"" + i.name + "/" + made.name + "\" already exists");
  if (auto good = state::check_texts(made, true); !good) return good.error();
  if (auto may = state::check_restrictions(s, nullptr, made); !may) return may.error();
  return made;
}

response create_snapshot(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  return at_owner(a, r, "Instance not found", [&](const state_view& s, const instance& i) {
    auto made = read_snapshot(s, i, *body);
    if (!made) return error(made.error());
    auto url = state::path_of(s, *made);
    return begin_instance_operation(
        a, s, i, "Snapshotting instance", "instances_snapshots", std::move(url),
        [&a, r, i, what = orders::snapshot{*std::move(made), body->flag("stateful")}] {
          return a.order(r, key_of(i), what);
        });
  });
}

response list_snapshots(const request& r, const state_view& s) {
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), r.found.at("name"));
  if (!i) return error(404, "Instance not found");
  std::vector<std::string> urls;
  std::vector<std::string> objects;
  for (const auto& one : s.all<instance_snapshot>(within(*i))) {
    urls.push_back(state::path_of(s, one));
    objects.push_back(snapshots_json::snapshot(s, one));
  }
  return list_answer(r, urls, objects);
}

/// Only the owner can measure the snapshot. Without the owner, the size is unknown.
response show_snapshot(api& a, const request& r, const state_view& s) {
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), r.found.at("name"));
  const auto one = i ? find_snapshot(s, *i, r.found.at("snapshot")) : std::nullopt;
  if (!one) return no_snapshot();
  std::optional<std::uint64_t> bytes;
  const auto owner = a.local_member(i->owner);
  if (i->owner == a.server().self())
    bytes = storage::disk_usage(instances::container_directory(a.server().data_dir(), i->head.id) +
                                "/" + instances::snapshot_tree(*one));
  else if (owner && a.online().contains(i->owner))
    if (auto there = a.forward(r, *owner, std::chrono::seconds(5)); there.status == 200)
      return there;
  auto answer =
      sync(snapshots_json::snapshot(s, *one, bytes ? static_cast<std::int64_t>(*bytes) : -1));
  answer.headers["ETag"] = etag_of(snapshots_json::writable(shown_expiry(*one)));
  return answer;
}

/// Nobody has to fail because others change it at the same time. @param expected as somebody has
/// seen it; none: it is changed as it is then
status set_expiry(api& a, const request& r, const instance_snapshot& wanted, log_index expected) {
  constexpr int attempts_max = 10;
  for (int attempt = 1;; ++attempt) {
    const auto now = a.server().read(node::freshness::strict);
    if (!now) return now.error();
    auto one = now->state->row<instance_snapshot>(wanted.head.project, wanted.head.id);
    if (!one) return fail(errc::not_found, "Instance snapshot not found");
    one->expires_ms = wanted.expires_ms;
    one->expires_as = wanted.expires_as;
    const auto seen = expected == log_index{} ? one->head.modified : expected;
    const auto done = a.submit(r, replace_object{*one, seen});
    if (done) return ok();
    const bool is_late = done.error().code == errc::changed && expected == log_index{};
    if (!is_late || attempt == attempts_max) return done.error();
  }
}

status drop_snapshot(api& a, const request& r, const instance& i, const instance_snapshot& one) {
  auto done = a.submit(r, erase_object{key_of(one), {}});
  if (!done) return done.error();
  (void)a.order(r, key_of(i), orders::delete_files{one})
      .ok();  // else whoever has its files does so
  return ok();
}

/// Returns the snapshots that `zfs.remove_snapshots` deletes after a restore.
std::vector<instance_snapshot> snapshots_to_remove(const state_view& s, const instance& i,
                                                   const instance_snapshot& restored) {
  const auto pool = s.by_name<storage_pool>({}, root_pool_of(expand(s, i).devices));
  if (!pool || pool->driver != "zfs") return {};
  auto config = storage::root_volume_keys(i.config);
  storage::add_driver_defaults(*pool, config);
  if (!units::is_true(value_in(config, "zfs.remove_snapshots"))) return {};
  auto all = s.all<instance_snapshot>(within(i));
  std::erase_if(all,
                [&](const auto& one) { return one.head.created_ms <= restored.head.created_ms; });
  return all;
}

response change_snapshot(api& a, const request& r) {
  const auto body = json_object::parse(r.method == "DELETE" ? "{}" : r.body);
  if (!body) return error(body.error());
  return at_owner(a, r, "Instance not found", [&](const state_view& s, const instance& i) {
    auto one = find_snapshot(s, i, r.found.at("snapshot"));
    if (!one) return no_snapshot();
    auto url = state::path_of(s, *one);
    const auto begin = [&](const char* description, std::function<status()> work) {
      return begin_instance_operation(a, s, i, description, "instances_snapshots", std::move(url),
                                      std::move(work));
    };
    const auto write = [&a, r](command_body what) -> status {
      auto done = a.submit(r, std::move(what));
      return done ? ok() : status(done.error());
    };
    if (r.method == "DELETE")
      return begin("Deleting snapshot",
                   [&a, r, i, one = *one] { return drop_snapshot(a, r, i, one); });
    if (r.method == "POST") {
      if (body->flag("migration")) return send_instance(a, r, s, i, *body, one);
      const auto name = body->text("name");
      if (find_snapshot(s, i, name))
        return error(409, "Name \"" + i.name + "/" + name + "\" already in use");
      return begin("Renaming snapshot",
                   [write, key = key_of(*one), name] { return write(rename_object{key, name}); });
    }
    if (auto match = check_etag(r, [&] { return snapshots_json::writable(shown_expiry(*one)); });
        !match)
      return error(match.error());
    const auto expected = r.header("if-match").empty() ? log_index{} : one->head.modified;
    if (body->has("expires_at"))
      if (auto good = apply_expiry(s, *body, "", *one); !good) return error(good.error());
    return begin("Updating snapshot",
                 [&a, r, next = *one, expected] { return set_expiry(a, r, next, expected); });
  });
}

}  // namespace

response restore_instance_from(api& a, const request& r, const state_view& s, const instance& i,
                               std::string name, bool is_stateful, bool is_disk_only) {
  if (name.starts_with(i.name + "/")) name.erase(0, i.name.size() + 1);
  const auto from = find_snapshot(s, i, name);
  if (!from) return no_snapshot();
  if (is_disk_only && s.only<cluster>().value_or(cluster{}).level < levels::sixth)
    return error(400, "Cannot restore only the disk: upgrade all cluster members first");
  if (is_disk_only && (is_stateful || from->was.image_fingerprint != i.image_fingerprint))
    return error(
        400,
        "Cannot restore only the disk of \"" + name +
            "\": a stateful restore, or a snapshot of another image, needs the configuration too");
  auto next = is_disk_only ? i : state::restored(i, from->was);
  state::keep_volumes_released(s, next);
  state::keep_protection(s, i, next);
  const object now = i;
  if (auto good = state::check_dependent_disks(s, &now, next); !good)
    return error(400,
                 good.error().detail + ". To keep the current devices, restore with --diskonly");
  if (auto good = check_instance(s, &i, next); !good) return error(good.error());
  if (auto may = state::check_wish(s, api::requestor_of(r), &now, next); !may)
    return error(may.error());
  return begin_instance_operation(
      a, s, i, "Restoring snapshot", "instances_snapshots", {},
      [&a, r, i, how = orders::restore{*from, is_stateful, is_disk_only},
       newer = snapshots_to_remove(s, i, *from)]() -> status {
        if (auto restored = a.order(r, key_of(i), how); !restored) return restored;
        for (const auto& one : newer)
          if (auto gone = drop_snapshot(a, r, i, one); !gone)
            return fail(gone.error().code, "The instance was restored, but its newer snapshot \"" +
                                               one.name +
                                               "\" was not deleted: " + gone.error().detail);
        return ok();
      });
}

void add_snapshot_routes(router& routes, api& a) {
  const std::string all = "/1.0/instances/{name}/snapshots";
  const std::string one = all + "/{snapshot}";
  routes.add("GET", all, a.reading([](const request& r, const captures&, const state_view& s) {
    return list_snapshots(r, s);
  }));
  routes.add("GET", one, a.reading([&a](const request& r, const captures&, const state_view& s) {
    return show_snapshot(a, r, s);
  }));
  routes.add("POST", all,
             [&a](const request& r, const captures&) { return create_snapshot(a, r); });
  for (const char* method : {"PUT", "PATCH", "POST", "DELETE"})
    routes.add(method, one,
               [&a](const request& r, const captures&) { return change_snapshot(a, r); });
}

}  // namespace muster::http
